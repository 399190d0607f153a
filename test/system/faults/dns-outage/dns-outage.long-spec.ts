/** The system's real resolver, in namespaces with their own configuration and DNS server. */
import { execFileSync } from 'node:child_process';
import path from 'node:path';
import { expect, it } from 'vitest';
import { lacks } from '../../../support/capability.js';
import { whyNoNamespaces } from '../../../support/hosts/host-network.js';

const ADDRESS = '192.0.2.7';
// A source that follows `dns`, such as `files` or `myhostname`, turns its failure into "not found".
const SET_UP = `
  ip link set lo up
  mount -t tmpfs none /mnt
  cd /mnt
  [ ! -d /run/nscd ] || mount -t tmpfs none /run/nscd
  printf 'hosts: dns files\\n' > nsswitch.conf
  printf 'nameserver 127.0.0.1\\nsearch shop.test\\n' > resolv.conf
  for file in nsswitch.conf resolv.conf; do mount --bind $file /etc/$file; done
  exec "$@"`;

it.skipIf(lacks('namespaces', whyNoNamespaces())).each(['b.shop.test', 'b'])(
  'the address of %s is forgotten only when DNS says that the name is deleted',
  (name) => {
    const program = [process.execPath, path.join(import.meta.dirname, 'lookups.mjs'), name];
    const output = execFileSync('unshare', ['--net', '--mount', 'sh', '-ec', SET_UP, 'sh', ...program], { timeout: 60_000 });
    expect(JSON.parse(String(output))).toEqual({
      up: { system: ADDRESS, remembered: ADDRESS },
      down: { system: 'ENOTFOUND', remembered: ADDRESS },
      failing: { system: 'ENOTFOUND', remembered: ADDRESS },
      deleted: { system: 'ENOTFOUND', remembered: 'ENOTFOUND' },
    });
  },
);
