# Publishes the documentation and the lab on GitHub Pages, so that readers can try them without installing anything.
# This workflow passes actionlint, but it has not run on GitHub yet.
name: Site

on:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

# One publication at a time, so that an older commit cannot overwrite a newer one.
concurrency: site

jobs:
  build:
    name: Build the site
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: "26"
      - id: pages
        uses: actions/configure-pages@v5
      # A project's site lies below the repository's name, unless it has a domain of its own.
      - run: npm run docs -- --base "$BASE/" --out "$RUNNER_TEMP/site"
        env:
          BASE: ${{ steps.pages.outputs.base_path }}
      - uses: actions/upload-pages-artifact@v4
        with:
          path: ${{ runner.temp }}/site

  publish:
    name: Publish the site
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 10
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - id: deployment
        uses: actions/deploy-pages@v4
