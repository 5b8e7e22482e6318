"""A plugin for pytest that gives kazoo's test harness the certificates in the working directory.

The harness of kazoo 2.11 makes its own with functions that pyOpenSSL 26.4 does not have, and stores them in Java's
format, which the server rejects. That of kazoo 2.8 uses none.
"""

from pathlib import Path

from kazoo.testing.common import ZookeeperCluster


class PemStore:
    def __init__(self, pem):
        self.pem = pem

    def save(self, file, _password):
        Path(file).write_bytes(self.pem)


def use_certificates(cluster):
    authority, server, client = (Path(f"{name}.pem").read_bytes() for name in ("authority", "server", "client"))
    cluster._ssl_configuration = {
        "truststore": PemStore(authority),
        "keystore": PemStore(server),
        "ca_cert_pem": authority,
        "client_cert_pem": client,
        "client_key_pem": client,
    }


ZookeeperCluster.perform_ssl_certs_generation = use_certificates
