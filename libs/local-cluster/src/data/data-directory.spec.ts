import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { startConfiguration } from '@app/environment';
import { zoneId } from '@app/contracts';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { writeClusterFile, type ClusterRecord } from '@app/cluster-admin';
import { planCluster } from '../plan/cluster-plan.js';
import { layoutFor, openDataDirectory, type DataDirectory } from './data-directory.js';

const LAYOUT = { zones: 3, nodesPerZone: 2 };
let parent: string;
let directory: string;
const opened: DataDirectory[] = [];
beforeEach(() => {
  parent = mkdtempSync(path.join(tmpdir(), 'triptych-data-'));
  directory = path.join(parent, 'cluster');
});
afterEach(() => {
  for (const one of opened.splice(0)) one.release();
  rmSync(parent, { recursive: true, force: true });
});

const open = async (layout = LAYOUT, fresh = false) => {
  const one = await openDataDirectory({ path: directory, layout, fresh });
  opened.push(one);
  return one;
};
const refusal = async (action: () => Promise<unknown>) => {
  try {
    await action();
  } catch (error) {
    expect((error as Error).name).toBe('CommandError');
    expect((error as Error).message).not.toContain('\n');
    return (error as Error).message;
  }
  return 'accepted';
};
/** A directory in which a cluster of `layout` ran and was stopped. */
async function usedBy(layout = LAYOUT, more: Partial<ClusterRecord> = {}): Promise<ClusterRecord> {
  const first = await openDataDirectory({ path: directory, layout, fresh: false });
  const plan = planCluster(layout, 3000, directory);
  const record: ClusterRecord = {
    format: 1,
    clusterId: first.clusterId,
    ...layout,
    replicationFactor: 3,
    supervisor: null,
    processes: plan.processes.map((child) => ({ ...child, pid: null, state: 'exited', since: '', exit: null })),
    ...more,
  };
  writeClusterFile(directory, record);
  for (const { name } of plan.processes) {
    mkdirSync(path.join(directory, name, 'data'), { recursive: true });
    writeFileSync(path.join(directory, name, 'log'), 'a line\n');
  }
  first.release();
  return record;
}

describe('the layout of a cluster', () => {
  const layoutOf = (flags: object) => layoutFor(startConfiguration({ ...flags, data: directory }, {}));

  it('is that of its data directory where no other was asked for, and the default in a new one', async () => {
    expect(layoutOf({})).toEqual({ zones: 3, nodesPerZone: 2 });
    await usedBy({ zones: 4, nodesPerZone: 1 });
    expect(layoutOf({})).toEqual({ zones: 4, nodesPerZone: 1 });
    expect(layoutOf({ zones: '3' })).toEqual({ zones: 3, nodesPerZone: 1 });
    expect(layoutOf({ fresh: true })).toEqual({ zones: 3, nodesPerZone: 2 });
    expect(await refusal(() => open(layoutOf({ zones: '3' })))).toContain('contains a cluster with --zones 4 --nodes-per-zone 1');
  });
});

describe('a data directory', () => {
  it('is created if missing, for its owner only', async () => {
    const { path: made, previous, clusterId } = await open();
    expect(made).toBe(directory);
    expect(previous).toBeNull();
    expect(clusterId).toMatch(/^[A-Za-z0-9-]{8,128}$/);
    expect(statSync(directory).mode & 0o777).toBe(0o700);
  });

  it('contains two secrets, readable by their owner only and kept over a restart', async () => {
    const first = await open();
    const read = ({ secretFile, adminTokenFile }: DataDirectory) =>
      [secretFile, adminTokenFile].map((file) => readFileSync(file, 'utf8'));
    const secrets = read(first);
    for (const secret of secrets) expect(secret).toMatch(/^[0-9a-f]{64}\n$/);
    expect(secrets[0]).not.toBe(secrets[1]);
    for (const file of [first.secretFile, first.adminTokenFile]) expect(statSync(file).mode & 0o777).toBe(0o600);
    first.release();
    expect(read(await open())).toEqual(secrets);
  });

  it('keeps its cluster id over a restart', async () => {
    const { clusterId } = await usedBy();
    expect((await open()).clusterId).toBe(clusterId);
  });

  it('can be used by one supervisor at a time', async () => {
    const first = await open();
    expect(await refusal(open)).toBe(
      `${directory} is in use by a running cluster: stop the cluster, or choose another directory with --data`,
    );
    first.release();
    expect(await refusal(open)).toBe('accepted');
  });

  it('is refused if its layout differs, naming it and the ways out', async () => {
    await usedBy({ zones: 5, nodesPerZone: 1 });
    expect(await refusal(open)).toBe(
      `${directory} contains a cluster with --zones 5 --nodes-per-zone 1, not 3 and 2: ` +
        'start it with that layout, choose another directory with --data, or delete its data with --fresh',
    );
    // A rejected open releases the lock.
    expect(await refusal(() => open({ zones: 5, nodesPerZone: 1 }))).toBe('accepted');
  });

  it.each([false, true])('is refused if its format is newer (fresh: %s)', async (fresh) => {
    await usedBy(LAYOUT, { format: 2 });
    expect(await refusal(() => open(LAYOUT, fresh))).toContain(
      'was created by a newer version of Triptych (format 2; this one reads 1)',
    );
    expect(existsSync(path.join(directory, 'a1', 'log'))).toBe(true);
  });

  it('is refused and left untouched if it contains something else, even with --fresh', async () => {
    mkdirSync(directory);
    writeFileSync(path.join(directory, 'thesis.txt'), 'years of work');
    for (const fresh of [false, true]) {
      expect(await refusal(() => open(LAYOUT, fresh))).toBe(
        `${directory} is not a cluster's data directory (it contains thesis.txt but no cluster.json): choose another one with --data`,
      );
    }
    expect(readdirSync(directory)).toEqual(['thesis.txt']);
  });

  it('counts as empty after an interrupted first start', async () => {
    (await open()).release();
    for (const name of ['cluster.json.next', 'admin.sock']) writeFileSync(path.join(directory, name), '{"for');
    expect(await refusal(open)).toBe('accepted');
  });

  it.each(['a file', 'below a file'])('is refused in one line if it is %s', async (kind) => {
    writeFileSync(directory, '');
    if (kind === 'below a file') directory = path.join(directory, 'below');
    expect(await refusal(open)).toMatch(/cannot be used as a data directory: E(EXIST|NOTDIR)/);
  });

  it('is refused in one line if it is not writable', async () => {
    directory = '/proc/self/triptych';
    expect(await refusal(open)).toMatch(/^\/proc\/self\/triptych cannot be used as a data directory: E/);
  });
});

describe('a fresh start', () => {
  it('removes the data of a cluster of any layout, and creates a new cluster id and new secrets', async () => {
    const { clusterId } = await usedBy({ zones: 5, nodesPerZone: 3 });
    const secret = readFileSync(path.join(directory, 'cluster.secret'), 'utf8');
    const fresh = await open(LAYOUT, true);
    expect(fresh.previous).toBeNull();
    expect(fresh.clusterId).not.toBe(clusterId);
    expect(readFileSync(fresh.secretFile, 'utf8')).not.toBe(secret);
    expect(readdirSync(directory).sort()).toEqual(['admin.token', 'cluster.secret', 'lock']);
  });

  it('removes the data of nodes that have left, since their names are used again', async () => {
    const { processes } = await usedBy();
    const changes = {
      added: [
        { name: 'b3', zone: zoneId('zone-b') },
        { name: 'b4', zone: zoneId('zone-b') },
      ],
      removed: ['b2', 'b3'],
    };
    for (const { name } of changes.added) mkdirSync(path.join(directory, name, 'data'), { recursive: true });
    const [first] = processes;
    writeClusterFile(directory, {
      format: 1,
      clusterId: 'c',
      ...LAYOUT,
      replicationFactor: 3,
      supervisor: null,
      changes,
      processes: [...processes.filter(({ name }) => name !== 'b2'), { ...first!, name: 'b4' }],
    });
    await open(LAYOUT, true);
    expect(readdirSync(directory).sort()).toEqual(['admin.token', 'cluster.secret', 'lock']);
  });

  it('keeps other files, and the targets of links', async () => {
    await usedBy();
    const elsewhere = path.join(parent, 'elsewhere');
    mkdirSync(elsewhere);
    writeFileSync(path.join(elsewhere, 'kept'), '');
    writeFileSync(path.join(directory, 'notes.txt'), '');
    rmSync(path.join(directory, 'a1'), { recursive: true });
    symlinkSync(elsewhere, path.join(directory, 'a1'));
    await open(LAYOUT, true);
    expect(existsSync(path.join(directory, 'a1'))).toBe(false);
    expect(existsSync(path.join(directory, 'notes.txt'))).toBe(true);
    expect(existsSync(path.join(elsewhere, 'kept'))).toBe(true);
  });

  it('removes nothing outside the directory, whatever names cluster.json contains', async () => {
    const { processes } = await usedBy();
    const precious = path.join(parent, 'precious');
    writeFileSync(precious, '');
    const [first] = processes;
    if (first === undefined) throw new Error('no process');
    writeClusterFile(directory, {
      format: 1,
      clusterId: 'c',
      ...LAYOUT,
      replicationFactor: 3,
      supervisor: null,
      processes: [
        { ...first, name: '../precious' },
        { ...first, name: '..' },
        { ...first, name: 'x', dataDirectory: precious },
      ],
    });
    await open(LAYOUT, true);
    expect(existsSync(precious)).toBe(true);
  });

  it('is refused while a supervisor runs there', async () => {
    await usedBy();
    await open();
    expect(await refusal(() => open(LAYOUT, true))).toContain('is in use by a running cluster');
    expect(existsSync(path.join(directory, 'a1', 'log'))).toBe(true);
  });
});
