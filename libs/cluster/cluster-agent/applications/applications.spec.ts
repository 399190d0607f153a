import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import * as fc from 'fast-check';
import { expect, it, onTestFinished } from 'vitest';
import { type AdminCall, type CreatedCredential, newSecret, secretOf } from '@app/admin-api';
import { newCredential } from '@app/certificates';
import { AdminClient } from '../admin-client.js';
import { readIdentity } from '../agent-directory.js';
import { ClusterState, ENROLLMENTS_MAX } from '../cluster-state.js';
import { currentSecrets } from '../process-keys.js';
import { change } from '../state-keys.js';
import { agentCluster } from '../testing/agent-cluster.js';
import { readCredential, signatureOf, textOfCredential } from './credential.js';
import { enrollReplica } from './enroll-replica.js';
import { REPLICA_EXPIRY_MS, ReplicaList } from './replica-list.js';
import { replicaView } from './replica-view.js';

async function scene(options = {}) {
  const cluster = agentCluster(({ options: { name } }) => [
    { method: 'GET', path: 'large', description: '', handle: () => ['x'.repeat(5e6)] },
    { method: 'GET', path: 'state', description: '', handle: () => ({ usesCassandra: true }) },
    { method: 'POST', path: 'cluster/user-data', description: '', handle: () => ({ name }) },
  ]);
  const host = await cluster.init('a', options);
  const store = host.agent;
  const call = <T>(method: AdminCall['method'], route: string, body?: object, at = 'a1'): Promise<T> =>
    store.call<T>(at, { method, path: route, timeoutMs: 20_000, ...(body && { body }) });
  const invite = (body: object = { write: ['wishes'] }, name = 'shop') =>
    call<CreatedCredential>('POST', `applications/${name}/credentials`, body);
  const start = async ({ credential }: Pick<CreatedCredential, 'credential'>, zone = 'a') => {
    const directory = mkdtempSync(path.join(cluster.root, 'replica-'));
    await enrollReplica(readCredential(credential, 'the test'), directory);
    const replica = await cluster.start(directory, { zone });
    await cluster.eventually(() => expect(store.replicas.withKey(replica.agent.key)).toBeDefined());
    return { ...replica, directory };
  };
  const callAs = (key = newCredential(Date.now())) => {
    const client = new AdminClient(key);
    onTestFinished(() => client.close());
    const target = { host: '127.0.0.1', port: store.options.address.adminPort, isTrusted: () => true };
    return {
      key: client.key,
      post: (route: string, body: object) => client.call(target, { method: 'POST', path: route, body, timeoutMs: 20_000 }),
    };
  };
  const startGateway = async (over = {}) => {
    const { agent } = await cluster.start(cluster.directoriesOf('a').gateway, {
      seeds: [{ host: '127.0.0.1', port: store.options.address.adminPort }],
      ...over,
    });
    await cluster.eventually(() =>
      expect(store.state.get('process/gateway-a1')).toMatchObject({ address: agent.options.address, ...over }),
    );
    return agent;
  };
  return { ...cluster, startGateway, host, store, call, invite, start, callAs };
}

it('a credential is read as people save it, and no error repeats it', async () => {
  const credential = {
    addresses: [
      { host: '::1', port: 1 },
      { host: 'a.example.', port: 2 },
    ],
    id: 'a'.repeat(16),
    secret: newSecret(),
  };
  const text = textOfCredential(credential);
  for (const saved of [`\uFEFF${text}\r\n`, `"${text}"`, text.replaceAll(/.{40}/g, '$&\n ')])
    expect(readCredential(saved, 'F')).toEqual(credential);
  await fc.assert(
    fc.property(fc.nat(text.length), fc.nat(3), fc.string(), (at, cut, inserted) => {
      try {
        return readCredential(text.slice(0, at) + inserted + text.slice(at + cut), 'F').secret.length === 64;
      } catch (error) {
        return (error as Error).message.startsWith("F does not hold an application's credential: copy the whole line");
      }
    }),
  );
});

it('a replica is listed until it stops or falls silent', async () => {
  const { store, invite, start } = await scene();
  const replica = await start(await invite());
  let nowMs = 0;
  const list = new ReplicaList(store.state, { monotonicMs: () => nowMs });
  list.reported(store.replicas.all()[0]!);
  nowMs = REPLICA_EXPIRY_MS;
  expect(list.all()).toMatchObject([{ name: expect.stringMatching(/^shop-\w{10}$/) }]);
  nowMs++;
  await replica.stop();
  expect([list.all(), store.replicas.all()]).toEqual([[], []]);
});

it("a replica receives none of the cluster's secrets, and the cluster does not keep the credential", async () => {
  const { store, invite, start } = await scene();
  const foreign = newSecret();
  store.state.set(change('region-keys/other', { stores: [], removed: [], authorities: [], secrets: [foreign] }));
  const created = await invite();
  const { agent, directory } = await start(created);
  const received = readFileSync(path.join(directory, 'state.json'), 'utf8');
  expect(Object.keys(JSON.parse(received).entries).sort()).toEqual([
    'authorities',
    'process/a1',
    'region-keys/other',
    'token-secrets',
  ]);
  for (const secret of [...store.tokenSecrets(), foreign, 'PRIVATE KEY']) expect(received).not.toContain(secret);
  expect(JSON.stringify(store.state.entriesFor('store'))).not.toContain(created.credential.slice(-64));
  expect((await start(await invite({}))).agent.tokenSecrets()).toEqual(agent.tokenSecrets());
  expect((await start(await invite({ read: [] }, 'other'))).agent.tokenSecrets()).not.toEqual(agent.tokenSecrets());
});

it('keepSessions shares the current token secrets, but no later one', async () => {
  const { store, invite, start, eventually } = await scene();
  await invite({ write: ['wishes'], keepSessions: true });
  const { agent } = await start(await invite({}));
  const [old, next] = [store.tokenSecrets()[0]!, newSecret()];
  await store.write({ 'token-secrets': [next, old] });
  await eventually(() => expect(currentSecrets(agent, '')).toMatchObject([{ id: secretOf(next).id }, secretOf(old)]));
  expect(currentSecrets(agent, '')[0]).not.toEqual(secretOf(next));
});

it('a replica follows token secrets that the store nodes read from a file', () => {
  const [store, replica] = [0, 1].map(() => new ClusterState({}, { wallMs: () => 0 }));
  for (const digit of '121') {
    const view = replicaView(store!, [digit.repeat(64)], { application: 'shop', keptSecrets: [] });
    replica!.merge(view);
    expect(replica!.get('token-secrets')).toEqual(view['token-secrets']!.value);
  }
});

it('a certificate needs the whole credential, and an enrollment that is audited', async () => {
  const { invite, start, callAs, call } = await scene();
  const { id, credential } = await invite();
  await expect(start({ credential: credential.slice(0, -64) + newSecret() })).rejects.toThrow('does not know the credential');
  const { agent, directory } = await start({ credential });
  const [own, other] = [callAs(agent.credential), callAs()];
  const { pass } = readIdentity(directory)!.replica!;
  const report = { pass, zone: 'a', address: agent.options.address, digest: '', needsCertificate: true };
  expect(await own.post('replicas/report', report)).toHaveProperty('issued');
  for (const signature of [pass.signature, signatureOf(credential.slice(-64), other.key)])
    await expect(other.post('replicas/report', { ...report, pass: { ...pass, signature } })).rejects.toMatchObject({
      code: 'ACCESS_DENIED',
    });
  for (const route of ['cluster/certificate', 'cluster/sync', 'cluster/entries', 'audit'])
    await expect(own.post(route, {})).rejects.toThrow('has the role application');
  const { entries } = await call<{ entries: object[] }>('GET', 'audit');
  expect(entries.slice(1)).toMatchObject([{ by: agent.options.name, call: `enrolled from 127.0.0.1 with the credential ${id}` }]);
  await expect(call('GET', 'large', undefined, agent.options.name)).rejects.toThrow('its response exceeds');
});

it("an application's enrollments displace only its own", () => {
  const state = new ClusterState({}, { wallMs: () => 0 });
  const keys = ['audit/1', 'enrollment/shop-2/1', ...Array.from({ length: 2_000 }, (_, at) => `enrollment/shop/${1_000 + at}`)];
  state.merge(Object.fromEntries(keys.map((key) => [key, { version: 1, value: {} }])));
  expect(Object.keys(state.entriesFor('store'))).toEqual([...keys.slice(0, 2), ...keys.slice(-ENROLLMENTS_MAX)]);
});

it('a credential is not created without rights, or where they cannot be enforced', async () => {
  const { invite, call } = await scene();
  await expect(invite({})).rejects.toThrow('name the lists');
  await expect(invite({ read: ['Wishes'] })).rejects.toThrow('a-z 0-9');
  await expect(invite({ read: [] }, 'My_Shop')).rejects.toThrow('the name of an application');
  await expect(call('DELETE', `applications/other/credentials/${(await invite()).id}`)).rejects.toThrow('no such credential');
  await expect((await scene({ tls: 'optional' })).invite()).rejects.toThrow('TRIPTYCH_TLS=required');
});

it('a credential remembers that its replicas ran in several zones at once', async () => {
  const { invite, start, call } = await scene();
  const created = await invite();
  await (await start(created, 'a')).stop();
  await start(created, 'b');
  expect(await call('GET', 'cluster')).not.toHaveProperty('credentials.0.isMultiZone');
  await (await start(created, 'c')).stop();
  expect(await call('GET', 'cluster')).toHaveProperty('credentials.0.isMultiZone', true);
});

it('an application is named until the secrets that it kept are retired, even after a revocation', async () => {
  const { store, invite, call } = await scene();
  expect(await invite({ read: [] }, 'other')).toMatchObject({ holdsSecrets: false });
  expect(await invite({ read: [], keepSessions: true })).toMatchObject({ holdsSecrets: true });
  const next = newSecret();
  await store.write({ 'token-secrets': [next, ...store.tokenSecrets()] });
  await call('DELETE', 'applications/shop/credentials/all');
  expect(await call('GET', 'cluster')).toMatchObject({ secretHolders: ['shop'] });
  await store.write({ 'token-secrets': [next] });
  expect(await call('GET', 'cluster')).toMatchObject({ secretHolders: [] });
});

it("a team's gateway exports a user if there is no built-in one", async () => {
  const { invite, start, startGateway } = await scene();
  const { agent } = await start(await invite({ read: [], privacy: true }));
  await startGateway({ program: { application: 'own@1' } });
  expect(await agent.replica!.userData({ action: 'export', user: 'ann' })).toEqual({ name: 'gateway-a1' });
});

it('during a migration, a credential can be rotated, but no application can be added', async () => {
  const { invite, startGateway } = await scene();
  await invite();
  await startGateway();
  await invite({});
  await expect(invite({ read: [] }, 'other')).rejects.toThrow('finish the migration');
});

it('a replica logs that the cluster no longer knows its credential', async () => {
  const { store, invite, start, eventually, warnings } = await scene();
  const created = await invite();
  await start(created);
  store.state.set(change(`credential/${created.id}`, null));
  await eventually(() =>
    expect(warnings).toEqual([expect.stringMatching(/restored from a backup.*does not know the credential/)]),
  );
});

it('a replica suggests a new credential only when it has met a cluster that it does not know', async () => {
  const { invite, start, eventually, warnings, host, init } = await scene();
  await start(await invite());
  await host.stop();
  await eventually(() => expect(warnings).toEqual([expect.stringContaining('ECONNREFUSED')]));
  expect(warnings[0]).not.toContain('credential');
  await init('restored', { address: host.agent.options.address });
  await eventually(() => expect(warnings[1]).toContain('must issue a new credential'));
});

it("a gateway's audit entries cannot pass for an operator's, or displace them", async () => {
  const { store, startGateway, callAs, call } = await scene();
  const { credential, options } = await startGateway();
  const audit = Array.from({ length: 60 }, () => ({ by: 'ann', call: 'POST /admin/members', outcome: 'done' }));
  await callAs(credential).post('cluster/sync', {
    digest: '',
    address: options.address,
    startedAtMs: options.startedAtMs,
    audit,
  });
  const { entries } = await call<{ entries: { by: string }[] }>('GET', 'audit');
  expect(entries.map(({ by }) => by)).toEqual(Array(50).fill('gateway-a1 for ann'));
  expect(store.state.list('audit')).toEqual([]);
});

it("a new replica receives the identity provider's keys that the host has saved", async () => {
  const { directoriesOf, invite, start } = await scene();
  const saved = { url: 'https://id.example/keys', readAtMs: 5, text: '{"keys": []}' };
  writeFileSync(path.join(directoriesOf('a').gateway, 'signing-keys.json'), JSON.stringify(saved));
  const { directory } = await start(await invite());
  expect(JSON.parse(readFileSync(path.join(directory, 'signing-keys.json'), 'utf8'))).toEqual(saved);
});

it('a credential names up to 100 lists of each kind, and the error for more states the limit', async () => {
  const { invite } = await scene();
  const lists = Array.from({ length: 101 }, (_, at) => `list-${at}`);
  expect((await invite({ write: lists.slice(1) })).write).toHaveLength(100);
  await expect(invite({ write: lists })).rejects.toThrow('a credential can name at most 100 lists to read and 100 to write');
});
