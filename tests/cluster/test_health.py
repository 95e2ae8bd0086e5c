"""Health and its metric report what keeps clients from logging in."""

import pytest
import security
from cluster import Cluster, until


def wait_finding(node, code, severity):
    """Returns the objects of a finding, once the metrics have it too."""

    def objects():
        findings = {finding["code"]: finding["objects"] for finding in node.admin("/admin/v1/health", timeout=30)["findings"]}
        metric = f'chronik_health_finding{{code="{code}",severity="{severity}"}} 1'
        return metric in node.admin("/metrics", key=None, timeout=30) and findings.get(code)

    return until(objects, f"health reports {code}")


@pytest.mark.logs_errors("the old certificates stay in use", "cannot read the keys for tokens")
def test_unusable_certificates_and_token_keys_are_reported():
    with Cluster(1, security.GuardedNode) as cluster:
        (node,) = cluster.nodes
        node.issuer.file.unlink()
        (node.authority.directory / "node1.key").write_text("")
        assert "No such file" in wait_finding(node, "token_keys_stale", "warning")[0]
        assert "there is no private key" in wait_finding(node, "certificate_unusable", "warning")[0]

        node.kill()
        node.authority.certify("node1")
        cluster.start()
        wait_finding(node, "token_keys_missing", "critical")
