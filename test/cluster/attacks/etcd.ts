/** Attacks from a notebook on its cluster's etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { follower, inside, leader } from './shells.ts';

/** A script that prints the paths that etcd serves without a client certificate, on its client and peer ports. */
const probeWithoutCertificate = `python3 -c '
import http.client, ssl
for port, path in ((2379, "/version"), (2380, "/members")):
    for scheme in ("https", "http"):
        link = http.client.HTTPSConnection("127.0.0.1", port, timeout=4, context=ssl._create_unverified_context()) if scheme == "https" else http.client.HTTPConnection("127.0.0.1", port, timeout=4)
        try:
            link.request("GET", path)
            if link.getresponse().status == 200: print(path)
        except (OSError, http.client.HTTPException): pass
'`;

const readJsonWithoutLogin = `python3 -c '
import http.client, json
link = http.client.HTTPConnection("127.0.0.1", 2378, timeout=4)
link.request("POST", "/v3/kv/range", json.dumps({"key": "AA==", "range_end": "AA=="}))
print(link.getresponse().read())
'`;

export function etcdAttacks(): void {
  test("the notebook user changes neither the members nor Regent's keys, and needs a login for that port", async () => {
    const id = await leader();
    const [member] = (await inside(id, 'etcdctl member list')).out.split(',');
    const asWriter = 'export ETCDCTL_USER=$(etcd-login);';
    assert.equal((await inside(id, `${asWriter} etcdctl put own x && etcdctl del own`)).status, 0);
    const refused = [
      `etcdctl member remove ${member}`,
      'etcdctl member add other --learner --peer-urls=https://127.0.0.1:9',
      `etcdctl move-leader ${member}`,
      'etcdctl put /regent/serves x',
      'etcdctl get /regent/serves',
      'etcdctl del --prefix ""',
      String.raw`printf '\nput /regent/serves x\n\n\n' | etcdctl txn`,
      'etcdctl auth disable',
      'etcdctl user grant-role notebook root',
      'etcdctl compaction 1',
      'etcdctl defrag',
      'etcdctl snapshot save /tmp/copy',
      'etcdctl --user viewer:viewer put own x',
      'cat /etc/regent/etcd_password /etc/regent/etcd.pem',
      'ls /run/regent/etcd',
    ];
    for (const command of refused) {
      const { out, err } = await inside(id, `${command.includes('--user') ? '' : asWriter} ${command}`);
      assert.match(out + err, /permission denied/i, command);
    }
    assert.match((await inside(id, '/usr/bin/etcdctl --endpoints http://127.0.0.1:2378 put own x')).err, /user name is empty/);
    // The gateway picks one of etcd's listeners at random. On a TLS listener it presents the server's certificate.
    assert.match((await inside(id, readJsonWithoutLogin)).out, /user name is empty|permission denied/);
    const asServer = 'pem=$(sed -n s/^ETCD_CERT_FILE=//p /etc/regent/etcd.env); etcdctl --cert $pem --key $pem get /regent/serves';
    assert.match((await inside(id, asServer, '0:0')).err, /etcdserver: permission denied/);
    const asUpkeep = `cd /usr/lib/regent/python && python3 -Bc 'from regent_jupyter.etcd import client as c; print(c.Client().call("maintenance/status"))'`;
    for (const each of [id, await follower()]) assert.match((await inside(each, asUpkeep, '0:0')).out, /dbSizeInUse/);
    assert.equal((await inside(id, probeWithoutCertificate)).out, '');
    assert.equal((await inside(id, 'etcdctl get /regent/serves', '0:0')).status, 0, 'control: root may read the key');
  });
}
