/** Ceph's client on Debian's own kernel, without containers. */
import assert from 'node:assert/strict';
import { cacheDirectory } from '../../../src/host/cache.ts';
import { provideCeph } from '../../../src/storage/ceph/programs.ts';
import { runStages } from './stages.ts';

const folders = { ceph: await provideCeph(cacheDirectory(), () => undefined) };

await runStages(
  13,
  {
    async 'a shared mmap, appends from two clients and SQLite in WAL mode work on CephFS'(guest) {
      const script = `cd /opt/regent; modprobe fuse
        node_modules/.bin/node --conditions=development test/servers/vm/ceph/start.ts $PWD/.cache/ceph /srv/ceph
        python3 test/servers/vm/ceph/use_share.py /srv/ceph/{0,1}/share`;
      assert.equal(await guest.sh(script), 'mmap: mapped\nappend: ababab\nSQLite: wal 2 ok\n');
    },
  },
  { variant: 'ceph', folders },
);
