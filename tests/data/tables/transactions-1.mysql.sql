-- statements b22346d730463757
CREATE TABLE `branches` (
  `branch` varchar(128) CHARACTER SET ascii COLLATE ascii_bin NOT NULL,
  `state` varchar(8) NOT NULL,
  `at` timestamp NOT NULL DEFAULT current_timestamp(),
  PRIMARY KEY (`branch`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `branches` VALUES ('q.38wufqh0x.myhntan8.wmi0gngrp.fresh.stored', 'follows', '2027-01-04 19:15:22');
INSERT INTO `branches` VALUES ('q.aj0wvn0ib.myhntaf7.ejb62btzt.fresh.stored', 'decides', '2027-01-04 19:15:22');
INSERT INTO `branches` VALUES ('q.aj0wvn0ib.myhntaf7.ejb62btzt.stored', 'decides', '2027-01-04 19:15:22');
INSERT INTO `branches` VALUES ('q.aj0wvn0ib.myhntaf7.lost.b75ea0fe-5461-48ef-959e-12c17c1e27d0', 'refused', '2027-01-04 19:15:22');
INSERT INTO `branches` VALUES ('q.aj0wvn0ib.myhntaf7.lost.stored', 'refused', '2027-01-04 19:15:22');
CREATE TABLE `identity` (
  `one` int(11) NOT NULL DEFAULT 1,
  `id` char(36) CHARACTER SET ascii COLLATE ascii_general_ci NOT NULL,
  PRIMARY KEY (`one`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `identity` VALUES (1, 'c0cec80c-2e3a-40ca-b07c-1b21d390c1b7');
CREATE TABLE `keys` (
  `digest` varchar(64) NOT NULL,
  `tx` varchar(64) NOT NULL,
  `at` timestamp NOT NULL DEFAULT current_timestamp(),
  PRIMARY KEY (`digest`),
  KEY `at` (`at`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `keys` VALUES ('f3d6f0d55b053fdeb0116c2eaffd74e9113b2fd19d7d0675fd8c87a430993b8d', 'q.aj0wvn0ib.myhntaf7.ejb62btzt.stored', '2027-01-04 19:15:22');
CREATE TABLE `versions` (
  `version` int(11) NOT NULL,
  PRIMARY KEY (`version`)
) ENGINE=InnoDB DEFAULT CHARSET=latin1 COLLATE=latin1_swedish_ci;
INSERT INTO `versions` VALUES (1);
