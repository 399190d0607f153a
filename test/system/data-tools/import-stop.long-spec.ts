/** `import` and `migrate` stop promptly on a signal, whatever they are waiting for, and run as a user without a name. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readlinkSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import path from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { eventually, localCluster, type LocalCluster } from '../../support/local-cluster.js';

const PROMPT_MS = 5_000;
/** What `userInfo` does for a uid without a passwd entry. */
const NAMELESS = `data:text/javascript,import os from 'node:os'; import { syncBuiltinESMExports } from 'node:module';
  os.userInfo = () => { throw new Error('uv_os_get_passwd'); }; syncBuiltinESMExports();`;

const stoppedBy = (signal: string): unknown[] => [1, `triptych: stopped by ${signal} before the command was complete`];

describe('import and migrate', () => {
  let cluster: LocalCluster;
  beforeAll(async () => {
    cluster = await localCluster({ zones: 1, nodesPerZone: 1 });
  });
  afterAll(async () => cluster?.end());

  function begin(
    args: readonly string[],
    env: NodeJS.ProcessEnv = { TRIPTYCH_DATA: cluster.dataDirectory },
    nodeArgs: string[] = [],
  ) {
    const child = spawn(process.execPath, [...nodeArgs, path.resolve('dist/apps/cli/main.js'), ...args], { env });
    onTestFinished(() => void child.kill('SIGKILL'));
    let said = '';
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (bytes: Buffer) => void (said += String(bytes)));
    const ended = once(child, 'close').then(([code]) => code as number | null);
    /** @returns the exit code and the last line */
    const stop = async (signal: NodeJS.Signals): Promise<unknown[]> => {
      child.kill(signal);
      await eventually(() => child.exitCode !== null || child.signalCode !== null, PROMPT_MS, 'the command stops');
      return [await ended, said.trim().split('\n').at(-1)];
    };
    return { pid: child.pid!, said: () => said, ended, stop };
  }

  function fileWith(name: string, content: string | Buffer): string {
    const file = path.join(cluster.dataDirectory, name);
    writeFileSync(file, content);
    return file;
  }

  /** Accepts connections and never responds. */
  async function silentServer(): Promise<{ readonly at: string; readonly contacted: Promise<unknown> }> {
    const server = createServer((socket: Socket) => socket.on('error', () => {}).resume()).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    return { at: `127.0.0.1:${(server.address() as AddressInfo).port}`, contacted: once(server, 'connection') };
  }

  it.skipIf(!existsSync('/proc/self/fd'))('stops while it checks a large file', async () => {
    const emptyRows = gzipSync(',\n'.repeat(2 ** 20));
    const file = fileWith(
      'large.csv.gz',
      Buffer.concat([gzipSync('user,film\nann,a\n'), ...Array<Buffer>(2_000).fill(emptyRows)]),
    );
    const { pid, stop } = begin(['import', file]);
    const isOpen = (): boolean => {
      try {
        return readdirSync(`/proc/${pid}/fd`).some((fd) => readlinkSync(`/proc/${pid}/fd/${fd}`).endsWith('large.csv.gz'));
      } catch {
        return false;
      }
    };
    await eventually(isOpen, 30_000, 'the file is read');
    expect(await stop('SIGTERM')).toEqual(stoppedBy('SIGTERM'));
  });

  it('stops while it copies', async () => {
    const { said, stop } = begin(['import', fileWith('slow.csv', 'user,film\nann,a\nbob,a\n'), '--lists-per-second', '0.001']);
    await eventually(() => said().includes('2 films'), 30_000, 'the file is checked');
    expect(await stop('SIGINT')).toEqual(stoppedBy('SIGINT'));
  });

  it('stops while Redis does not respond', async () => {
    const { at, contacted } = await silentServer();
    const { stop } = begin(['import', `redis://${at}`, '--key-pattern', 'f:{user}', '--follow']);
    await contacted;
    expect(await stop('SIGINT')).toEqual(stoppedBy('SIGINT'));
  });

  it('stops while the store does not respond', async () => {
    const { at, contacted } = await silentServer();
    const { stop } = begin(['migrate', 'check'], { TRIPTYCH_CLUSTER_ID: 'c', TRIPTYCH_ZONE: 'zone-a', TRIPTYCH_SEEDS: at });
    await contacted;
    expect(await stop('SIGTERM')).toEqual(stoppedBy('SIGTERM'));
  });

  it('runs as a uid without a passwd entry', async () => {
    const { said, ended } = begin(['import', fileWith('one.csv', 'user,film\ncleo,a\n')], undefined, ['--import', NAMELESS]);
    expect(await ended, said()).toBe(0);
    expect(await cluster.films('a', 'cleo')).toEqual(['a']);
  });

  it('rejects an option of another command before it copies', async () => {
    const { said, ended } = begin(['import', fileWith('other.csv', 'user,film\ndan,a\n'), '--repair']);
    expect([await ended, said()]).toEqual([2, expect.stringMatching(/^triptych: unknown option '--repair'/)]);
  });
});
