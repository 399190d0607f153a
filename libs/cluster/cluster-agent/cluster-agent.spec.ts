import { X509Certificate } from 'node:crypto';
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { secretOf } from '@app/admin-api';
import { newAuthority, newCredential } from '@app/certificates';
import { replaceFileInBackground } from '@app/files';
import { errorWith } from '../../contracts/src/testing/error-with.js';
import { AdminClient } from './admin-client.js';
import { systemFiles } from './agent-ports.js';
import { enroll } from './enrollment.js';
import type { GatewayAgent } from './gateway-agent.js';
import { readJoinToken } from './join-token.js';
import { callerWith, commandNames, revocationOf, revokedNames } from './principals.js';
import { redeemInvitation } from './provision.js';
import { change } from './state-keys.js';
import { StoreCalls } from './sync/store-calls.js';
import type { SyncContext } from './sync/sync-context.js';
import { agentCluster, freePort, type TestProcess } from './testing/agent-cluster.js';

const DAY_MS = 86_400_000;
const timeoutMs = 5_000;
const namesOn = ({ agent }: TestProcess) => agent.processes().flatMap(({ name, address }) => (address === null ? [] : name));
const tlsFile = ({ agent }: TestProcess, name: string) => readFileSync(path.join(agent.options.directory, 'tls', name), 'utf8');
const certificateOf = (process: TestProcess) => new X509Certificate(tlsFile(process, 'tls.crt'));
const isSignedBy = (process: TestProcess, { agent }: TestProcess) =>
  certificateOf(process).verify(new X509Certificate(agent.state.get('authorities')![0]!.certificate).publicKey);

it('the cluster state remembers the program that a gateway ran last', async () => {
  const cluster = agentCluster();
  const a = await cluster.init();
  const directories = cluster.directoriesOf('b');
  await redeemInvitation(readJoinToken(await cluster.invite(a)), { zone: 'b', directories });
  const address = { host: '127.0.0.1', port: 1, adminPort: await freePort() };
  for (const program of [{ application: 'shop@7.1.0', isEmbedded: true as const }, undefined]) {
    const gateway = await cluster.start(directories.gateway, { address, program });
    await cluster.eventually(() => expect(a.agent.state.get('process/gateway-b1')?.program).toEqual(program));
    await gateway.stop();
  }
});

it('a gateway that was away while every store node moved learns the new addresses', async () => {
  const cluster = agentCluster();
  const [{ store }, { gateway }] = [cluster.directoriesOf('a'), cluster.directoriesOf('b')];
  const before = await cluster.init();
  await redeemInvitation(readJoinToken(await cluster.invite(before)), { zone: 'b', directories: cluster.directoriesOf('b') });
  const first = await cluster.start(gateway);
  await cluster.eventually(() => expect(first.agent.hasSynced).toBe(true));
  await first.stop();
  await before.stop();
  await cluster.start(store, { address: { host: '127.0.0.1', port: 2, adminPort: await freePort() } });
  const { agent } = await cluster.start(gateway, { address: first.agent.options.address });
  await cluster.eventually(() => expect(agent.storeAddresses()).toEqual([{ node: 'a1', host: '127.0.0.1', port: 2 }]));
});

describe('a gateway beside a store node', () => {
  async function scene(requiresTokens = false) {
    const pulls = vi.spyOn(StoreCalls.prototype, 'pull');
    onTestFinished(() => pulls.mockRestore());
    const cluster = agentCluster();
    const hosts = await cluster.threeHosts();
    const gateway = (await cluster.start(cluster.directoriesOf('c').gateway, { requiresTokens }))
      .agent as unknown as GatewayAgent;
    gateway.follow(hosts.c.agent);
    await cluster.eventually(() => {
      expect(gateway.awaitsCertificate).toBe(false);
      expect(hosts.c.agent.state.get('process/gateway-c1')?.address).toEqual(gateway.options.address);
    });
    const untilPulled = async (): Promise<void> => {
      await Promise.allSettled(pulls.mock.results.map(({ value }) => value as Promise<void>));
      await new Promise(setImmediate);
    };
    const pullsIn = async (seconds: number): Promise<number> => {
      await untilPulled();
      pulls.mockClear();
      for (let second = 0; second < seconds; second++) {
        cluster.clock.advance(1_000);
        await untilPulled();
      }
      return pulls.mock.contexts.filter((one) => (one as unknown as { context: SyncContext }).context.options.role === 'gateway')
        .length;
    };
    await pullsIn(5);
    return { ...hosts, gateway, pullsIn };
  }

  it('receives a change together with that node, and rarely pulls', async () => {
    const { c, gateway, pullsIn } = await scene();
    await c.agent.write(change('token-secrets', ['ab'.repeat(32)]));
    expect(gateway.tokenSecrets()).toEqual(['ab'.repeat(32)]);
    expect(JSON.stringify(gateway.state.entriesFor('store'))).not.toMatch(/PRIVATE KEY|invitation/);
    expect(await pullsIn(21)).toBe(3);
  });

  it('pulls until the cluster knows that it requires tokens', async () => {
    const { c, pullsIn } = await scene(true);
    while ((await pullsIn(1)) === 0);
    const entry = c.agent.state.get('process/gateway-c1')!;
    await c.agent.write(change('process/gateway-c1', { ...entry, requiresTokens: undefined }));
    expect(await pullsIn(1)).toBe(1);
  });

  it('delivers an audit entry within a second', async () => {
    const { a, b, c, gateway, pullsIn } = await scene();
    for (const call of ['POST /first', 'POST /second']) {
      gateway.record({ at: '', by: 'ann', via: '', call, outcome: 'done' });
      await pullsIn(1);
      expect(JSON.stringify([a, b, c].map(({ agent }) => agent.state.list('enrollment')))).toContain(call);
    }
  });

  it.each(['isCutOff', 'isRemoved'] as const)('pulls every second if that node %s', async (state) => {
    const { c, pullsIn } = await scene();
    vi.spyOn(c.agent, state, 'get').mockReturnValue(true);
    expect(await pullsIn(7)).toBe(7);
  });
});

describe('joining with a token', () => {
  it('delivers the keys and a certificate, and a gateway receives no key of the CA', async () => {
    const cluster = agentCluster();
    const { a, c } = await cluster.threeHosts();
    const gateway = await cluster.start(cluster.directoriesOf('c').gateway);
    await cluster.eventually(() => expect(isSignedBy(gateway, a)).toBe(true));
    await cluster.eventually(() => expect(namesOn(a)).toEqual(['a1', 'b1', 'c1', 'gateway-c1']));
    expect([c, gateway].map((one) => certificateOf(one).subjectAltName)).toEqual([
      'URI:triptych://films/store/c1',
      'URI:triptych://films/gateway/gateway-c1',
    ]);
    expect(isSignedBy(c, a)).toBe(true);
    expect(gateway.agent.tokenSecrets()).toEqual(a.agent.state.get('token-secrets'));
    expect(readFileSync(path.join(gateway.agent.options.directory, 'state.json'), 'utf8')).not.toMatch(/PRIVATE KEY|invitation/);
    const write = { method: 'POST', path: 'cluster/entries', body: { entries: {} }, timeoutMs } as const;
    await expect(gateway.agent.call('a1', write)).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
  });

  it('rejects reused, expired, altered and foreign tokens, and writes nothing', async () => {
    const cluster = agentCluster();
    const [a, other] = [await cluster.init(), await cluster.init('other')];
    const tokenOf = async (issuer: TestProcess, body?: object) => readJoinToken(await cluster.invite(issuer, body));
    const redeem = (token: Awaited<ReturnType<typeof tokenOf>>, host = 'x') =>
      redeemInvitation(token, { zone: 'b', directories: cluster.directoriesOf(host) });

    const token = await tokenOf(a);
    expect(JSON.stringify(a.agent.state.entriesFor('store'))).not.toContain(token.secret);
    await expect(redeem({ ...token, secret: '0'.repeat(32) })).rejects.toHaveProperty(
      'cause',
      errorWith('ACCESS_DENIED', 'join-token-unknown'),
    );
    await expect(redeem({ ...(await tokenOf(other)), address: token.address })).rejects.toHaveProperty(
      'cause',
      errorWith('ACCESS_DENIED', 'join-token-unknown', 'another cluster'),
    );
    await expect(redeem(await tokenOf(a, { for: 'host', zone: 'c' }))).rejects.toHaveProperty(
      'cause',
      errorWith('ACCESS_DENIED', 'zone-mismatch', 'zone c, not b'),
    );
    await expect(redeem({ ...(await tokenOf(a, { for: 'gateway' })), for: 'host' })).rejects.toHaveProperty(
      'cause',
      errorWith('ACCESS_DENIED', 'join-token-wrong-kind', 'gateways'),
    );
    const race = await Promise.allSettled([redeem(token, 'one'), redeem(token, 'two')]);
    expect(race.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    await expect(redeem(token)).rejects.toHaveProperty('cause', errorWith('ACCESS_DENIED', 'join-token-used', 'by b1'));
    const late = await tokenOf(a);
    cluster.skipAhead(3_601_000);
    await expect(redeem(late)).rejects.toHaveProperty('cause', errorWith('ACCESS_DENIED', 'join-token-expired'));
    expect(existsSync(path.join(cluster.root, 'x'))).toBe(false);
  });

  it('adds a fourth zone only on request, and keeps the token valid until then', async () => {
    const cluster = agentCluster();
    const token = readJoinToken(await cluster.invite((await cluster.threeHosts()).a));
    const redeem = (zone: string, isNewZone = false) =>
      redeemInvitation(token, { zone, isNewZone, directories: cluster.directoriesOf('x') });
    for (const zone of ['A', 'zone-a']) await expect(redeem(zone)).rejects.toThrow('Did you mean --zone a?');
    await expect(redeem('d')).rejects.toThrow('only a, b, c. Choose one of these, or add --new-zone');
    expect(await redeem('d', true)).toMatchObject({ store: 'd1' });
  });

  it('can be repeated with the same key if the response was lost', async () => {
    const cluster = agentCluster();
    const { address, id, secret } = readJoinToken(await cluster.invite(await cluster.init(), { for: 'gateway' }));
    const client = new AdminClient(newCredential(Date.now()));
    const apply = async () => (await enroll(client, address, secret, { for: 'gateway', invitation: id, zone: 'eu-1' })).names;
    expect([await apply(), await apply()]).toEqual([['gateway-eu-1-1'], ['gateway-eu-1-1']]);
  });

  it('does not trust a server that accepts the token without knowing it', async () => {
    const cluster = agentCluster();
    const token = readJoinToken(await cluster.invite(await cluster.init()));
    await cluster.init('impostor');
    const impostor = agentCluster(() => [
      { method: 'POST', path: 'cluster/enroll', access: 'public', description: '', handle: (body) => body },
    ]);
    const { adminPort: port } = (await impostor.start(cluster.directoriesOf('impostor').gateway)).agent.options.address;
    const request = { zone: 'b', directories: cluster.directoriesOf('b') };
    await expect(redeemInvitation({ ...token, address: { host: '127.0.0.1', port } }, request)).rejects.toThrow(
      /could not prove/,
    );
  });

  it('works, as do renewals, after the first host is lost', async () => {
    const cluster = agentCluster();
    const { a, b, c } = await cluster.threeHosts();
    await a.stop();
    const next = await cluster.join(b, 'next', 'a');
    expect(next.agent.options.name).toBe('a2');
    const gateway = await cluster.start(cluster.directoriesOf('next').gateway);
    await cluster.eventually(() => expect(isSignedBy(gateway, b)).toBe(true));

    cluster.skipAhead(31 * DAY_MS);
    const daysLeft = (one: TestProcess) => Math.round((certificateOf(one).validToDate.getTime() - Date.now()) / DAY_MS);
    await cluster.eventually(() => expect([b, c, next, gateway].map(daysLeft)).toEqual([121, 121, 121, 121]));
  });
});

describe('the cluster state', () => {
  it('needs a majority of the store nodes for a write, and spreads a failed write later', async () => {
    const cluster = agentCluster();
    const { a, b, c } = await cluster.threeHosts();
    await c.stop();
    await a.agent.write({ variables: { A: '1' } });
    expect(b.agent.state.get('variables')).toEqual({ A: '1' });
    expect(await cluster.whileTimePasses(a.agent.untilApplied(100))).toEqual(['c1']);
    await b.stop();
    await expect(a.agent.write({ variables: { A: '2' } })).rejects.toMatchObject({ code: 'STORE_WRITE_UNCERTAIN' });
    const again = await cluster.start(cluster.directoriesOf('c').store);
    await cluster.eventually(() => expect(again.agent.state.get('variables')).toEqual({ A: '2' }));
  });

  it('blocks no process while the disks are slow, and acknowledges a write only once a majority has it on disk', async () => {
    const { a, b, c } = await agentCluster().threeHosts();
    const disks = Promise.withResolvers<void>();
    const blocking = vi.spyOn(systemFiles, 'replace');
    const background = vi.spyOn(systemFiles, 'replaceInBackground').mockImplementation(async (file, text) => {
      if (!file.startsWith(a.agent.options.directory)) await disks.promise;
      await replaceFileInBackground(file, text);
    });
    onTestFinished(() => {
      disks.resolve();
      for (const spy of [blocking, background]) spy.mockRestore();
    });
    const onAcknowledged = vi.fn<() => void>();
    const write = a.agent.write({ variables: { TRIPTYCH_AUTH: 'slow' } }).then(onAcknowledged);
    await vi.waitFor(() =>
      [b, c].forEach(({ agent }) => expect(agent.state.get('variables')).toEqual({ TRIPTYCH_AUTH: 'slow' })),
    );
    await a.agent.state.saved();
    await a.agent.refresh();
    expect(onAcknowledged).not.toHaveBeenCalled();
    disks.resolve();
    await write;
    const files = [a, b, c].map(({ agent }) => readFileSync(path.join(agent.options.directory, 'state.json'), 'utf8'));
    expect(files.filter((text) => text.includes('"slow"')).length).toBeGreaterThanOrEqual(2);
    expect(blocking).not.toHaveBeenCalled();
  });

  it('is not overwritten by a node that is cut off: that node neither rotates keys nor names a host', async () => {
    const cluster = agentCluster();
    const { a, b, c } = await cluster.threeHosts();
    const { address, id, secret } = readJoinToken(await cluster.invite(c, { for: 'gateway' }));
    await Promise.all([a.stop(), b.stop()]);
    const before = c.agent.state.digestFor('gateway');
    const body = { stage: 'add', expected: c.agent.tokenSecrets().map((key) => secretOf(key).id) };
    const unavailable = { code: 'STORE_QUORUM_UNAVAILABLE' };
    await expect(c.agent.call('c1', { method: 'POST', path: 'token-secrets', body, timeoutMs })).rejects.toMatchObject(
      unavailable,
    );
    const client = new AdminClient(newCredential(Date.now()));
    await expect(enroll(client, address, secret, { for: 'gateway', invitation: id, zone: 'c' })).rejects.toMatchObject(
      unavailable,
    );
    expect(c.agent.state.digestFor('gateway')).toBe(before);
  });

  it('keeps an operator revoked who replaced the key at the same time', async () => {
    const { state } = (await agentCluster().init()).agent;
    state.set(revocationOf('ann', { role: 'admin', key: 'old', id: '1' }));
    state.set(change('operator/ann', { role: 'admin', key: 'new', id: '1' }));
    expect(callerWith(state, 'new').role).toBe('anonymous');
    expect(revokedNames(state, 'films')).toEqual(expect.arrayContaining(commandNames('films', 'ann', 'new')));
  });

  it('reaches a node that missed a CA rotation and the expiry of its certificate, and has a new address', async () => {
    const cluster = agentCluster();
    const { a, b, c } = await cluster.threeHosts();
    await c.stop();
    cluster.skipAhead(400 * DAY_MS);
    await a.agent.write({ authorities: [newAuthority('films', Date.now())] });
    const again = await cluster.start(cluster.directoriesOf('c').store);
    await cluster.eventually(() => expect(isSignedBy(again, a)).toBe(true));
    await cluster.eventually(() => expect(b.agent.state.get('process/c1')!.address).toEqual(again.agent.options.address));
  });

  it('revokes a removed node, tells it so, and never reuses its name', async () => {
    const cluster = agentCluster();
    const { a, b, c } = await cluster.threeHosts();
    await a.agent.call('a1', { method: 'DELETE', path: 'processes/c1', timeoutMs });
    expect(tlsFile(b, 'revoked.txt')).toContain('triptych://films/store/c1\n');
    await expect(c.agent.call('b1', { method: 'GET', path: 'cluster', timeoutMs })).rejects.toThrow(
      errorWith('ACCESS_DENIED', 'revoked'),
    );
    await cluster.eventually(() => expect(c.agent.isRemoved).toBe(true));
    const expelled: string[] = [];
    c.agent.expelled$.subscribe((reason) => expelled.push(reason));
    expect(expelled).toEqual([]);
    await cluster.eventually(() => expect(expelled).toEqual([expect.stringContaining('c1 was removed from the cluster')]));
    expect((await cluster.join(b, 'next', 'c')).agent.options.name).toBe('c2');
  });

  it('names a damaged file without quoting it, and rejects the directory of another process', async () => {
    const cluster = agentCluster();
    await (await cluster.init()).stop();
    const { store } = cluster.directoriesOf('a');
    await expect(cluster.start(store, { name: 'b1' })).rejects.toThrow(/belongs to the store a1/);
    writeFileSync(path.join(store, 'state.json'), 'secret');
    await expect(cluster.start(store)).rejects.toThrow(/state.json is missing or damaged: replace it/);
  });
});

describe("a copy of a process's directory", () => {
  async function withCopy() {
    const cluster = agentCluster();
    const hosts = await cluster.threeHosts();
    const directory = path.join(cluster.root, 'copy');
    await hosts.b.agent.state.saved();
    cpSync(cluster.directoriesOf('b').store, directory, { recursive: true, filter: (file) => !file.endsWith('.next') });
    const address = { host: '127.0.0.1', port: 2, adminPort: await freePort() };
    const addressAt = ({ agent }: TestProcess) => agent.state.get('process/b1')!.address;
    return { cluster, ...hosts, directory, address, addressAt };
  }
  const REPORT = /b1 is running at 127.0.0.1:1, so a second b1 at 127.0.0.1:2 was rejected. .*keep both.*triptych join/;

  it('does not start, and the original reports it for an hour', async () => {
    const { cluster, a, b, directory, address, addressAt } = await withCopy();
    await expect(cluster.start(directory, { address })).rejects.toThrow(REPORT);
    expect(addressAt(a)).toEqual(b.agent.options.address);
    expect(b.agent.problems()).toEqual([{ kind: 'copy', detail: expect.stringMatching(REPORT) }]);
    cluster.skipAhead(3_600_001);
    expect(b.agent.problems()).toEqual([]);
  });

  it('does not start with the address of the original, or with a clock that is behind', async () => {
    const { cluster, b, directory } = await withCopy();
    const over = { address: b.agent.options.address, startedAtMs: 0 };
    await expect(cluster.start(directory, over)).rejects.toThrow('so a second b1 at 127.0.0.1:');
  });

  it('takes the place of an original that has stopped, which then does not start', async () => {
    const { cluster, a, b, directory, address, addressAt } = await withCopy();
    await b.stop();
    const moved = await cluster.start(directory, { address });
    await cluster.eventually(() => expect(addressAt(a)).toEqual(address));
    expect(moved.agent.problems()).toEqual([]);
    await expect(cluster.start(cluster.directoriesOf('b').store)).rejects.toThrow('b1 is running at 127.0.0.1:2');
  });

  it('is expelled if it started while no store node could check it', async () => {
    const { cluster, a, b, c, directory, address, addressAt } = await withCopy();
    for (const host of [a, c]) await host.stop();
    const copy = await cluster.start(directory, { address });
    const expelled: string[] = [];
    for (const { agent } of [b, copy])
      agent.expelled$.subscribe((reason) => expelled.push(`${agent.options.address.port} ${reason}`));
    const peers = await Promise.all(
      [a, c].map(({ agent: { options } }) => cluster.start(options.directory, { address: options.address })),
    );
    await cluster.eventually(() => expect(expelled).toHaveLength(1));
    await copy.stop();
    await cluster.eventually(() => expect([b, ...peers].map(addressAt)).toEqual(Array(3).fill(b.agent.options.address)));
    expect(expelled).toEqual([expect.stringMatching(`^2 ${REPORT.source}`)]);
  });
});

describe('processes that are configured by variables', () => {
  async function configured() {
    const cluster = agentCluster();
    const ports = [await freePort(), await freePort()];
    const seeds = ports.map((port) => ({ host: '127.0.0.1', port }));
    const start = (name: string, directory = name, over = {}) => {
      const adminPort = ports[['a1', 'b1'].indexOf(name)];
      const own = adminPort ? { role: 'store' as const, address: { host: '127.0.0.1', port: 1, adminPort } } : {};
      return cluster.start(path.join(cluster.root, directory), {
        clusterId: 'films',
        name,
        role: 'gateway',
        seeds,
        ...own,
        ...over,
      });
    };
    const [a, b] = await Promise.all([start('a1'), start('b1')]);
    await cluster.eventually(() => expect([a, b].map(namesOn)).toEqual(Array(2).fill(['a1', 'b1'])));
    await cluster.eventually(() => expect(isSignedBy(a, b)).toBe(true));
    return { cluster, start, a, b };
  }

  it('find each other with the admin token, and keep their CA when a node loses its directory', async () => {
    const { cluster, start, a, b } = await configured();
    const authorities = a.agent.state.get('authorities');
    await b.stop();
    const again = await start('b1', 'empty');
    await cluster.eventually(() => expect(a.agent.state.get('process/b1')!.key).toBe(again.agent.key));
    expect([a, again].map(({ agent }) => agent.state.get('authorities'))).toEqual([authorities, authorities]);
    expect(again.agent.tokenSecrets()).toEqual(['f'.repeat(64)]);
  });

  it('forget a gateway that stops, and reject another token or cluster', async () => {
    const { cluster, start, a } = await configured();
    const gateway = await start('gateway-a');
    await cluster.eventually(() => expect(namesOn(a)).toContain('gateway-a'));
    await gateway.stop();
    await cluster.eventually(() => expect(namesOn(a)).toEqual(['a1', 'b1']));

    const strangers = [await start('x', 'x', { adminToken: () => 'wrong' }), await start('y', 'y', { clusterId: 'other' })];
    expect(strangers.map(({ agent }) => agent.hasSynced)).toEqual([false, false]);
    expect(cluster.warnings.join()).toMatch(/different admin token.*belongs to the cluster films/);
  });
});
