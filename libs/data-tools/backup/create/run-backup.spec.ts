import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { certificateDirectory, makeCertificates } from '@app/certificates';
import { PATTERNS } from '@app/contracts';
import { lastBackupMs, processIdentity } from '@app/store';
import { plainOutput } from '@app/terminal';
import { systemClock, systemRandom } from '@app/time';
import { tlsNetwork, WireClient } from '@app/wire';
import { firstValueFrom } from 'rxjs';
import { describe, expect, onTestFinished, vi } from 'vitest';
import { type ClusterRecord, connectCluster, readClusterFile, readReport } from '@app/cluster-admin';
import { DirectoryStorage } from '../storage/directory-storage.js';
import { restoreCluster } from '@app/local-cluster';
import { runBackup } from './run-backup.js';
import { it } from '../testing/cluster-test.js';
import { CLUSTER_ID, WireCluster } from '../testing/wire-cluster.js';

describe('a backup over the network', () => {
  const filesOf = (cluster: WireCluster, node: string): Map<string, number> => {
    const folder = cluster.in('backup', `${node}-000001`);
    return new Map(
      (fs.existsSync(folder) ? fs.readdirSync(folder) : []).map((name) => [name, fs.statSync(path.join(folder, name)).ino]),
    );
  };

  // This test is not concurrent, because it mocks a method that all backups use.
  it('is remembered by the nodes, also after a restart, but only if it was complete', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    const remembered = (): (number | null)[] => [...cluster.nodes.values()].map(({ engine }) => lastBackupMs(engine));
    expect(remembered()).toEqual([null, null, null]);
    const atMs = await cluster.backUp();
    const write = vi.spyOn(DirectoryStorage.prototype, 'write').mockRejectedValue(new Error('the disk is gone'));
    await expect(cluster.backUp().finally(() => write.mockRestore())).rejects.toThrow('the disk is gone');
    await cluster.stopNode('a1');
    await cluster.startNode('a1');
    expect(remembered()).toEqual([atMs, atMs, atMs]);
  });

  it.concurrent('has every list, and later runs copy only what was written since', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    await cluster.backUp();
    expect(await cluster.films()).toEqual(['alien', 'brazil']);
    await cluster.add('contact');
    cluster.printed.length = 0;
    await cluster.backUp();
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact']);
    expect(cluster.printed).toEqual(
      expect.arrayContaining(['a1', 'b1', 'c1'].map((node) => expect.stringMatching(`^${node}: 1 new file, `) as unknown)),
    );
    expect(fs.readdirSync(cluster.in('backup')).filter((name) => name.startsWith('a1'))).toEqual(['a1-000001']);
  });

  it.concurrent('can do without one zone, which may go while it is copied, but not without two', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    await cluster.stopNode('c1');
    await cluster.backUp();
    expect(cluster.printed).toContainEqual(expect.stringMatching(/^c1 cannot be backed up \(.*\); skipping this node$/));
    await cluster.startNode('c1');
    await cluster.allVote();
    await cluster.add('contact');
    const restarts: Promise<void>[] = [];
    const print = (line: string): void => {
      cluster.printed.push(line);
      if (line.startsWith('a1: ')) restarts.push(cluster.stopNode('b1').then(() => cluster.startNode('b1')));
    };
    await cluster.backUp({ details: plainOutput(print) });
    await Promise.all(restarts);
    expect(cluster.printed).toContainEqual(expect.stringMatching(/^b1 could not be copied \(.*\); skipping this node$/));
    expect(await cluster.films()).toEqual(['alien', 'brazil', 'contact']);

    await cluster.stopNode('b1');
    await cluster.stopNode('c1');
    await expect(cluster.backUp()).rejects.toThrow(
      'would lack acknowledged writes, because b1 and c1 are down or not up to date',
    );
  });

  it.concurrent('that was interrupted resumes with the files that are missing or damaged', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    const interrupted = async (): Promise<[name: string, inode: number][]> => {
      // The run reports progress when copying begins, and again after the first file.
      const interruption = new AbortController();
      let updates = 0;
      const update = (): void => {
        if (++updates === 2) interruption.abort();
      };
      const output = { ...cluster.output, progress: () => ({ update, end: () => {} }) };
      await expect(cluster.backUp({ output, signal: interruption.signal })).rejects.toThrow('aborted');
      expect(fs.readdirSync(cluster.in('backup')).filter((name) => name.startsWith('moment'))).toEqual([]);
      return [...filesOf(cluster, 'a1')];
    };
    const copied = await interrupted();
    expect(copied).toHaveLength(1);
    expect(await interrupted()).toEqual(copied);
    const [[name, inode]] = copied as [[string, number]];
    const file = cluster.in('backup', 'a1-000001', name);
    fs.writeFileSync(
      file,
      fs.readFileSync(file).map((byte, at) => (at === 100 ? byte ^ 1 : byte)),
    );
    await cluster.backUp();
    expect(filesOf(cluster, 'a1').get(name)).not.toBe(inode);
    expect(await cluster.films()).toEqual(['alien', 'brazil']);
  });

  it.concurrent('can be restored as a local cluster, with new keys if it has none', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    await cluster.backUp();
    expect(cluster.printed[0]).toContain('omits the keys that sign session tokens');
    const restore = (name: string): Promise<void> =>
      restoreCluster({ backup: cluster.in('backup'), atMs: null, dataDirectory: cluster.in(name), layout: {} }, cluster.output);
    await restore('without');
    expect(readClusterFile(cluster.in('without'))).toMatchObject({ zones: 3, nodesPerZone: 1 });
    expect(cluster.printed).toContainEqual(expect.stringContaining('has no keys'));
    fs.writeFileSync(cluster.in('keys'), 'the keys\n');
    await cluster.backUp({}, { TRIPTYCH_SECRET_FILE: cluster.in('keys') });
    await restore('with');
    expect(fs.readFileSync(cluster.in('with', 'cluster.secret'), 'utf8')).toBe('the keys\n');
  });

  it.concurrent('says why no node responds', async ({ cluster }) => {
    await cluster.add('alien', 'brazil');
    await expect(cluster.backUp({}, { TRIPTYCH_CLUSTER_ID: 'other' })).rejects.toThrow(
      /no store node responds:\n127.0.0.1:\d+: The peer belongs to another cluster/,
    );
  });
});

it('with TLS, a backup has a certificate of its own, which reads everything and changes nothing', async () => {
  const certificates = fs.mkdtempSync(path.join(tmpdir(), 'wire-certificates-'));
  const processes = ['store/a1', 'store/b1', 'store/c1', 'gateway/app', 'backup/backup'].map((text) => ({
    role: text.split('/')[0]!,
    name: text.split('/')[1]!,
  }));
  makeCertificates({ directory: certificates, clusterId: CLUSTER_ID, processes, nowMs: Date.now() });
  const directoryOf = (role: string, name: string): string => certificateDirectory(certificates, { role, name });
  const networkOf = (role: string, name: string) =>
    tlsNetwork({ mode: 'required', directory: directoryOf(role, name), clock: systemClock });
  const cluster = await WireCluster.start({ networkOf: (node) => networkOf('store', node) });
  try {
    await cluster.add('alien');
    await cluster.backUp({}, { TRIPTYCH_TLS: 'required', TRIPTYCH_TLS_DIR: directoryOf('backup', 'backup') });
    expect(await cluster.films()).toEqual(['alien']);
    await expect(
      cluster.backUp({}, { TRIPTYCH_NODE_ID: 'app', TRIPTYCH_TLS: 'required', TRIPTYCH_TLS_DIR: directoryOf('gateway', 'app') }),
    ).rejects.toThrow(
      /does not match its certificate.*needs a certificate for backup\/app: npx triptych certificates backup\/app/,
    );

    const { address, context } = cluster.nodes.get('a1')!;
    const ask = async (role: string, name: string, pattern: string): Promise<unknown> => {
      const identity = processIdentity({ clusterId: CLUSTER_ID, name, role });
      const client = new WireClient({
        address,
        identity,
        network: networkOf(role, name),
        clock: systemClock,
        random: systemRandom,
      });
      return firstValueFrom(client.call(pattern, { kind: 'begin', run: 'x' }, context())).finally(() => client.close());
    };
    await expect(ask('gateway', 'app', PATTERNS.backup)).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
    for (const pattern of Object.values(PATTERNS).filter((one) => one !== PATTERNS.backup && one !== PATTERNS.ring)) {
      await expect(ask('backup', 'backup', pattern)).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
    }
    await expect(ask('backup', 'backup', PATTERNS.backup)).resolves.toMatchObject({ checkpoints: expect.any(Array) as unknown });
  } finally {
    await cluster.end();
    fs.rmSync(certificates, { recursive: true });
  }
});

it('a backup of a local cluster skips stopped nodes, is reported, and keeps the layout, TLS mode and keys', async () => {
  const data = fs.mkdtempSync(path.join(tmpdir(), 'local-backup-'));
  onTestFinished(() => fs.rmSync(data, { recursive: true }));
  const certificates = path.join(data, 'certificates');
  const a1 = { role: 'store', name: 'a1' };
  makeCertificates({ directory: certificates, clusterId: CLUSTER_ID, processes: [a1], nowMs: Date.now() });
  const networkOf = () => tlsNetwork({ mode: 'required', directory: certificateDirectory(certificates, a1), clock: systemClock });
  const cluster = await WireCluster.start({ zones: ['a'], networkOf });
  onTestFinished(() => cluster.end());
  await cluster.add('alien');
  const keys = { 'cluster.secret': 'the keys', 'auth.key': '{"kty":"EC"}' };
  for (const [name, text] of Object.entries(keys)) fs.writeFileSync(path.join(data, name), text);
  const store = { ...cluster.members[0], ...a1, state: 'running' };
  const settings = { zones: 1, nodesPerZone: 2, tls: 'required' };
  const processes = [{ ...store, name: 'a2', state: 'paused' }, store];
  const status = async () =>
    ({ ...settings, clusterId: CLUSTER_ID, replicationFactor: 1, processes }) as unknown as ClusterRecord;

  // A store node without an agent has no cluster state, so the keys come from the file.
  const call = () => Promise.reject(new Error('unknown admin call', { cause: { status: 404 } }));

  await runBackup({ ...connectCluster(data, {}), status, call }, { ...cluster.request, release: null }, cluster.output);
  expect(cluster.printed).toContain('a2 cannot be backed up (it is not running); skipping this node');
  expect(await cluster.films()).toEqual(['alien']);
  expect(readReport(data)).toEqual({ [cluster.in('backup')]: { coveredMs: expect.any(Number), withinMs: null, failure: null } });
  await restoreCluster(
    { backup: cluster.in('backup'), atMs: null, dataDirectory: cluster.in('new'), layout: {} },
    cluster.output,
  );
  expect(readClusterFile(cluster.in('new'))).toMatchObject(settings);
  for (const [name, text] of Object.entries(keys)) expect(fs.readFileSync(cluster.in('new', name), 'utf8')).toBe(text);
});
