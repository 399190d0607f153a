/** Real ssh between hosts. Each sshd runs only inside its host's namespaces, with keys and accounts that the test creates. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { Host } from './host.js';

const SSHD = '/usr/sbin/sshd';
const SSH = '/usr/bin/ssh';
/** Not 22, so that tests notice code that assumes the default. */
const PORT = 2_222;

/** Returns why this machine cannot run ssh between hosts, or null. */
export const whyNoSsh = (): string | null => (existsSync(SSHD) && existsSync(SSH) ? null : 'it needs openssh-server');

/** Starts an sshd on each host of `to`. Afterwards `ssh NAME` on `from` logs in as root. Changes the PATH of `from`. */
export async function allowSsh(from: Host, to: readonly Host[]): Promise<void> {
  const directory = mkdtempSync(path.join(from.directory, 'ssh-'));
  const write = (name: string, ...lines: string[]): string => {
    writeFileSync(path.join(directory, name), `${lines.join('\n')}\n`, { mode: 0o700 });
    return path.join(directory, name);
  };
  const [userKey, hostKey] = ['user-key', 'host-key'].map((name) => path.join(directory, name)) as [string, string];
  for (const key of [userKey, hostKey]) execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const client = write(
    'ssh_config',
    `Port ${PORT}`,
    `IdentityFile ${userKey}`,
    'IdentitiesOnly yes',
    'IdentityAgent none',
    'KexAlgorithms curve25519-sha256',
    `UserKnownHostsFile ${write('known_hosts', `* ${readFileSync(`${hostKey}.pub`, 'utf8')}`)}`,
  );
  // ssh finds its configuration through /etc/passwd and not $HOME, and would read that of the machine's user.
  write('ssh', '#!/bin/sh', `exec ${SSH} -F ${client} "$@"`);
  from.environment = { ...from.environment, PATH: `${directory}:${from.environment['PATH']}` };
  const server = write(
    'sshd_config',
    `Port ${PORT}`,
    `HostKey ${hostKey}`,
    `AuthorizedKeysFile ${userKey}.pub`,
    'AuthenticationMethods publickey',
    'StrictModes no',
    'PidFile /run/sshd.pid',
  );
  const passwd = write('passwd', `root:*:0:0::${directory}:/bin/sh`, 'sshd:*:65533:65534::/run/sshd:/bin/false');
  const shadow = write('shadow', 'root:*:::::::');
  await Promise.all(
    to.map((host) =>
      host.shell(`
        mount --bind ${passwd} /etc/passwd
        mount --bind ${shadow} /etc/shadow
        mount -t tmpfs -o mode=755 none /run
        mkdir -m 755 /run/sshd
        ${SSHD} -f ${server} -E $PWD/sshd.log
        # sshd writes this file once it listens.
        timeout 60 sh -c 'until [ -s /run/sshd.pid ]; do sleep 0.05; done' || { cat sshd.log; exit 1; }`),
    ),
  );
}
