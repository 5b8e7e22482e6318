# The head of the home page. home.mjs adds the example, its picture and the README below it.
layout: home
title: Quorate
titleTemplate: Locks, leader election and shared data for TypeScript
hero:
  text: Run on many machines, and survive their failures
  tagline: Distributed locks, cron jobs, transactions and shared data for TypeScript, on your PostgreSQL or on a cluster.
  actions:
    - { theme: brand, text: Get started, link: /start/package }
    - { theme: alt, text: Find your task, link: /start/which-protocol }
    - { theme: alt, text: Learn the protocols, link: "/lab/index.html#stories", target: _self }
