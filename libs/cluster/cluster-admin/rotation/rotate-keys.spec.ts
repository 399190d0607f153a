import { X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { clusterSecrets, newSecret, type ProcessKeys } from '@app/admin-api';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { tlsNetwork } from '@app/wire';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterRecord, ProcessRecord } from '../cluster-file.js';
import { localConnection } from '../local-connection.js';
import { issueCertificates } from '../operator-network.js';
import { replaceAuthority, retireTokenSecrets, rotateAuthority, rotateTokenSecret } from './rotate-keys.js';

const PROCESSES = [
  { role: 'gateway', name: 'gateway-a', state: 'running' },
  { role: 'store', name: 'a1', state: 'running' },
];

/** A local cluster whose processes load their files only when polled. Every poll checks that they accept each other's keys. */
function localCluster(replicaReply?: object) {
  const replicas = replicaReply ? [{ role: 'gateway', name: 'shop-1', state: 'running', replicaOf: 'shop' }] : [];
  const dataDirectory = mkdtempSync(path.join(tmpdir(), 'rotation-'));
  onTestFinished(() => rmSync(dataDirectory, { recursive: true }));
  const [secretFile, directory] = [path.join(dataDirectory, 'cluster.secret'), path.join(dataDirectory, 'certificates')];
  writeFileSync(secretFile, newSecret(), { mode: 0o600 });
  issueCertificates({ directory, clusterId: 'films' }, PROCESSES);
  const load = ({ role, name }: { role: string; name: string }): ProcessKeys => ({
    ...{ hasManagedSecrets: false, hasManagedCertificates: false },
    tokenKeyIds: clusterSecrets(secretFile).map(({ id }) => id),
    tls: tlsNetwork({ mode: 'required', directory: path.join(directory, role, name), clock: systemClock }).state(),
  });
  const loaded = new Map(PROCESSES.map((process) => [process.name, load(process)]));
  const lines: string[] = [];
  const conflicts: string[] = [];
  let nowMs = 0;
  const clock = {
    monotonicMs: () => nowMs,
    after(_delayMs: number, task: () => void) {
      nowMs += 3000;
      queueMicrotask(task);
      return () => {};
    },
  };
  let storePolls = 0;
  const world = {
    /** The store node's response. By default, it loads its files at every second poll. */
    storeNode: (load: () => ProcessKeys): ProcessKeys => (storePolls++ % 2 === 0 ? loaded.get('a1')! : load()),
    ...{ loaded, lines, conflicts, directory },
    ids: (): readonly string[] => clusterSecrets(secretFile).map(({ id }) => id),
    run: (rotation: typeof rotateTokenSecret): Promise<void> => rotation(cluster, { print: (line) => lines.push(line) }, clock),
  };
  const cluster = {
    ...localConnection(dataDirectory, {}),
    status: async () => ({ clusterId: 'films', processes: [...replicas, ...PROCESSES] }) as unknown as ClusterRecord,
    call: () => Promise.reject(new Error('a local cluster keeps its keys in files')),
    async admin<T>(process: ProcessRecord): Promise<T> {
      if (process.replicaOf) return replicaReply as T;
      const keys = process.role === 'store' ? world.storeNode(() => load(process)) : load(process);
      loaded.set(process.name, keys);
      for (const signer of loaded.values())
        for (const [name, { tokenKeyIds, tls }] of loaded)
          if (!tokenKeyIds!.includes(signer.tokenKeyIds![0]!) || !tls!.authorities!.includes(signer.tls!.issuer!))
            conflicts.push(name);
      return keys as T;
    },
  };
  return world;
}

it.each([
  { tokenKeyIds: 5, tls: { authorities: 5 } },
  { tokenKeyIds: ['x'], tls: { authorities: ['x'] }, hasManagedSecrets: true, regions: [{ name: 'x', isLinked: true }] },
])('a rotation skips and names a replica that responds with %j', async (reply) => {
  const { run, lines } = localCluster(reply);
  for (const rotation of [rotateTokenSecret, retireTokenSecrets, replaceAuthority]) {
    await run(rotation);
    expect(lines.at(-1)).toContain('shop-1');
  }
});

describe('rotating the token secret', () => {
  it('signs with the new secret only once a slow process accepts it, and keeps the old secret until it is retired', async () => {
    const { run, ids, conflicts } = localCluster();
    const [old] = ids();
    await run(rotateTokenSecret);
    const [next] = ids();
    expect(ids()).toEqual([expect.not.stringMatching(old!), old]);
    await run(retireTokenSecrets);
    expect([ids(), conflicts]).toEqual([[next], []]);
  });

  it('keeps the newest 8 secrets, and says which one it drops', async () => {
    const { run, ids, lines } = localCluster();
    const signers = [ids()[0]];
    for (let i = 0; i < 8; i++) {
      await run(rotateTokenSecret);
      signers.unshift(ids()[0]);
    }
    expect(ids()).toEqual(signers.slice(0, 8));
    expect(lines).toContain(`Retired the oldest token secret, ${signers[8]}, because at most 8 are kept.`);
  });

  it('stops if a process responds but does not apply a stage, and can be repeated', async () => {
    const world = localCluster();
    const [old] = world.ids();
    world.storeNode = () => world.loaded.get('a1')!;
    await expect(world.run(rotateTokenSecret)).rejects.toThrow('the changed keys have not reached a1');
    const [signer, abandoned] = world.ids();
    expect(signer).toBe(old);
    world.storeNode = (load) => load();
    await world.run(rotateTokenSecret);
    expect([world.ids().slice(1), world.conflicts]).toEqual([[old, abandoned], []]);
  });

  it('skips and names a process that does not respond', async () => {
    const world = localCluster();
    world.storeNode = () => {
      throw new Error('timed out');
    };
    await world.run(rotateTokenSecret);
    expect(world.lines.at(-1)).toMatch(/^Could not reach a1\./);
  });

  it('changes nothing while a process runs an older release', async () => {
    const world = localCluster();
    world.storeNode = () => {
      throw new CommandError('unknown admin call', { cause: { status: 404 } });
    };
    await expect(world.run(rotateTokenSecret)).rejects.toThrow('a1 runs a release that cannot rotate keys');
    expect(world.ids()).toHaveLength(1);
  });
});

describe('rotating the CA', () => {
  const authorityIn = (directory: string): string => readFileSync(path.join(directory, 'ca.crt'), 'utf8');

  it('replaces every certificate, and never lets a process use a CA that another process does not trust', async () => {
    const { run, loaded, conflicts, directory } = localCluster();
    const old = authorityIn(directory);
    await run(replaceAuthority);
    expect(authorityIn(directory)).not.toContain(old);
    const { subject } = new X509Certificate(authorityIn(directory));
    for (const { tls } of loaded.values()) expect(tls).toMatchObject({ issuer: subject, authorities: [subject] });
    expect(conflicts).toEqual([]);
  });

  it('keeps the old CA while a connection uses it', async () => {
    const world = localCluster();
    const old = authorityIn(world.directory);
    const issuersInUse = [new X509Certificate(old).subject];
    world.storeNode = (load) => ({ ...load(), tls: { ...load().tls!, issuersInUse } });
    await expect(world.run(replaceAuthority)).rejects.toThrow('is still connected to a1');
    expect(authorityIn(world.directory)).toContain(old);
  });

  it('fails one of two concurrent rotations, harmlessly', async () => {
    const { run, conflicts, loaded } = localCluster();
    const outcomes = await Promise.allSettled([run(replaceAuthority), run(replaceAuthority)]);
    expect(outcomes).toMatchObject([
      { status: 'fulfilled' },
      { reason: { message: expect.stringContaining('another rotation') } },
    ]);
    expect([loaded.get('a1')!.tls!.authorities!.length, conflicts]).toEqual([1, []]);
  });

  it('is not needed after a node has left a local cluster, whose nodes never hold the key', async () => {
    const { run, lines } = localCluster();
    await run(rotateAuthority);
    expect(lines).toEqual([]);
  });
});
