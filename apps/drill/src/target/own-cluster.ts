/** A cluster for one drill: `npm start` on free ports in a temporary directory, removed afterwards. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { CommandError } from '@app/terminal';

export interface OwnCluster {
  readonly directory: string;
  /** Settles when all its processes have exited and its directory is removed. */
  end(): Promise<void>;
}

export interface OwnClusterOptions {
  readonly entry: string;
  readonly zones: number;
  readonly nodesPerZone: number;
  readonly engine: 'triptych' | 'cassandra';
  readonly log: (line: string) => void;
  /** Called as soon as the supervisor process exists, so that it can be ended. */
  readonly onSpawn: (pid: number, directory: string) => void;
}

/** @throws CommandError when the cluster does not start; everything is cleaned up then */
export async function startOwnCluster({
  entry,
  zones,
  nodesPerZone,
  engine,
  log,
  onSpawn,
}: OwnClusterOptions): Promise<OwnCluster> {
  const directory = mkdtempSync(path.join(tmpdir(), 'triptych-drill-'));
  const layout = [
    '--zones',
    String(zones),
    '--nodes-per-zone',
    String(nodesPerZone),
    '--engine',
    engine,
    '--port',
    '0',
    '--data',
    directory,
    '--fresh',
    '--faults',
  ];
  const child = spawn(process.execPath, [entry, 'start', ...layout], {
    // In its own session, so that Ctrl-C reaches only the drill, which undoes its faults and then ends the cluster.
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...process.env, TRIPTYCH_LOG_LEVEL: 'warn' },
  });
  onSpawn(child.pid!, directory);
  const end = async (): Promise<void> => {
    await stopChild(child);
    rmSync(directory, { recursive: true, force: true });
  };
  const output: string[] = [];
  const ready = new Promise<boolean>((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      createInterface({ input: stream }).on('line', (line) => {
        output.push(line);
        log(line);
        if (line === 'ready') resolve(true);
      });
    }
    child.once('exit', () => resolve(false));
  });
  if (!(await ready)) {
    await end();
    throw new CommandError(`the cluster did not start:\n${output.slice(-5).join('\n')}`);
  }
  return { directory, end };
}

async function stopChild(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exited = once(child, 'exit');
  child.kill('SIGTERM');
  await exited;
}
