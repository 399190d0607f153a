import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { type AdminCall, secretOf } from '@app/admin-api';
import { newAuthority } from '@app/certificates';
import { SimClock } from '@app/time';
import { describe, expect, it, vi } from 'vitest';
import { AdminClient, NoResponse } from '../admin-client.js';
import type { AgentOptions } from '../agent-options.js';
import { ClusterState } from '../cluster-state.js';
import { storesIn } from '../principals.js';
import { acceptedSecrets } from '../process-keys.js';
import { change } from '../state-keys.js';
import { agentCluster, type TestProcess } from '../testing/agent-cluster.js';
import { RegionTrust } from './region-trust.js';

const DAY_MS = 24 * 60 * 60 * 1000;

const call = ({ agent }: TestProcess, method: AdminCall['method'], route: string, body?: object): Promise<unknown> =>
  agent.call(agent.options.name, { method, path: route, ...(body && { body }), timeoutMs: 5_000 });

/** Calls the admin port of `to` with the key of `from`. */
async function callAs(from: TestProcess, to: TestProcess, method: AdminCall['method'], route: string, body?: object) {
  const client = new AdminClient(from.agent.credential);
  const target = { host: '127.0.0.1', port: to.agent.options.address.adminPort, isTrusted: () => true };
  return client.call(target, { method, path: route, ...(body && { body }), timeoutMs: 5_000 }).finally(() => client.close());
}

function trust(own: TestProcess, name: string, { agent }: TestProcess): Promise<unknown> {
  const stores = storesIn(agent.state).map((store) => ({ name: store.name, key: store.key, ...store.address }));
  return call(own, 'POST', 'regions/trust', { name, clusterId: agent.options.clusterId, stores });
}

async function linked() {
  const [usHosts, euHosts] = [agentCluster(undefined, 'films-us'), agentCluster(undefined, 'films-eu')];
  const [us, eu] = [await usHosts.init(), await euHosts.init()];
  await Promise.all([trust(us, 'eu', eu), trust(eu, 'us', us)]);
  for (const region of [us, eu]) expect(await call(region, 'POST', 'regions/announce')).toEqual({ unreached: [] });
  return { usHosts, euHosts, us, eu };
}

const fileOf = ({ agent }: TestProcess, name: string): string =>
  readFileSync(path.join(agent.options.directory, 'tls', name), 'utf8');
const certificateForUs = (node: TestProcess): X509Certificate => new X509Certificate(fileOf(node, 'regions/films-us/tls.crt'));
const signerOf = ({ agent }: TestProcess): string => agent.state.get('authorities')![0]!.certificate;
const signingId = ({ agent }: TestProcess): string => secretOf(agent.tokenSecrets()[0]!).id;
const acceptedIds = ({ agent }: TestProcess): string[] =>
  acceptedSecrets(agent, agent.tokenSecrets().map(secretOf)).map(({ id }) => id);
const KEYS = { digest: null, needsCertificate: true };

it("linked regions sign with their own token secrets, and accept each other's", async () => {
  const { us, eu } = await linked();
  expect(acceptedIds(us)).toEqual([signingId(us), signingId(eu)]);
  expect(acceptedIds(eu)).toEqual([signingId(eu), signingId(us)]);
  expect(JSON.stringify(eu.agent.state.entriesFor('gateway'))).toContain(us.agent.tokenSecrets()[0]);
});

it("a node receives a certificate with the role region from the other region's CA, which its own listener does not trust", async () => {
  const { us, eu } = await linked();
  expect(certificateForUs(eu).verify(new X509Certificate(signerOf(us)).publicKey)).toBe(true);
  expect(certificateForUs(eu).subjectAltName).toBe(
    'URI:triptych://films-us/region/films-eu, URI:triptych://films-us/region/films-eu/a1',
  );
  expect([fileOf(eu, 'regions/films-us/ca.crt'), fileOf(eu, 'ca.crt')]).toEqual([signerOf(us), signerOf(eu)]);
  expect(JSON.stringify(eu.agent.state.entriesFor('store'))).not.toContain(
    'PRIVATE KEY-----\\n' + us.agent.state.get('authorities')![0]!.key.split('\n').slice(1, 3).join('\\n'),
  );
});

it("another region's node cannot use the rest of the admin API", async () => {
  const { us, eu } = await linked();
  for (const [method, route] of [
    ['GET', 'cluster'],
    ['POST', 'cluster/sync'],
    ['POST', 'invitations'],
    ['POST', 'regions/trust'],
  ] as const)
    await expect(callAs(eu, us, method, route)).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
});

it('a node renews its certificate before it expires, and after the other region has replaced its CA unannounced', async () => {
  const { usHosts, euHosts, us, eu } = await linked();
  const first = certificateForUs(eu);
  for (const hosts of [usHosts, euHosts]) hosts.skipAhead(31 * DAY_MS);
  await euHosts.eventually(() => expect(+certificateForUs(eu).validToDate - +first.validToDate).toBeGreaterThan(30 * DAY_MS));

  await us.agent.write({ authorities: [newAuthority('films-us', Date.now())] });
  await euHosts.eventually(() => expect(certificateForUs(eu).verify(new X509Certificate(signerOf(us)).publicKey)).toBe(true));
  expect(fileOf(eu, 'regions/films-us/ca.crt')).toBe(signerOf(us));
});

it('a node that joins later is trusted by the other region, and loses that trust when it is removed', async () => {
  const { usHosts, euHosts, us, eu } = await linked();
  const added = await euHosts.join(eu, 'b');
  await usHosts.eventually(() => callAs(added, us, 'POST', 'regions/keys', KEYS));
  await euHosts.eventually(() => expect(certificateForUs(added).subjectAltName).toContain('films-eu/b1'));

  await call(eu, 'DELETE', 'processes/b1');
  await call(eu, 'POST', 'regions/announce');
  await expect(callAs(added, us, 'POST', 'regions/keys', KEYS)).rejects.toMatchObject({ code: 'AUTHENTICATION_REQUIRED' });
  expect(fileOf(us, 'revoked.txt')).toBe('triptych://films-us/region/films-eu/b1\n');
  expect(fileOf(us, 'regions/films-eu/revoked.txt')).toBe('triptych://films-eu/store/b1\n');
});

it('an unlinked region receives no more keys, and its tokens remain valid until its secrets are retired', async () => {
  const { us, eu } = await linked();
  await call(us, 'DELETE', 'regions/secrets');
  await call(us, 'DELETE', 'regions/trust/eu');
  await expect(callAs(eu, us, 'POST', 'regions/keys', KEYS)).rejects.toMatchObject({ code: 'AUTHENTICATION_REQUIRED' });
  expect(await call(eu, 'POST', 'regions/announce')).toMatchObject({ unreached: [{ name: 'us' }] });
  expect(acceptedIds(us)).toContain(signingId(eu));
  await call(us, 'DELETE', 'regions/secrets');
  expect(acceptedIds(us)).toEqual([signingId(us)]);
});

it.each(['..', '../store', 'films-us'])('the cluster id %s cannot be trusted', async (clusterId) => {
  const us = await agentCluster(undefined, 'films-us').init();
  const stores = [{ name: 'a1', key: 'k', host: '127.0.0.1', adminPort: us.agent.options.address.adminPort }];
  await expect(call(us, 'POST', 'regions/trust', { name: 'eu', clusterId, stores })).rejects.toMatchObject({
    code: 'REQUEST_INVALID',
  });
});

describe('a linked region of three hosts with 16 workers each', () => {
  const stores = ['a', 'b', 'c'].flatMap((host) =>
    Array.from({ length: 16 }, (_, at) => ({ name: `${host}1-w${at}`, key: `${host}${at}`, host, adminPort: 3002 + 6 * at })),
  );

  /** Returns a function that announces the keys of the named node, and resolves to the addresses that it has called. */
  function announcerOf(name: string, downHosts: readonly string[] = []): () => Promise<string[]> {
    const clock = new SimClock();
    const state = new ClusterState({}, clock);
    state.set(change('region/films-eu', { name: 'eu', isLinked: true }));
    state.set(change('region-keys/films-eu', { stores, removed: [], authorities: [], secrets: [] }));
    const called: string[] = [];
    const client = {
      async call({ host, port }: { readonly host: string; readonly port: number }) {
        called.push(`${host}:${port}`);
        if (downHosts.includes(host)) throw new NoResponse(`${host} is down`, 'unsent');
      },
    };
    const log = { info() {}, warn() {}, error() {} };
    const agent = { options: { name } as AgentOptions, state, clock, log, write: async () => {} };
    const regions = new RegionTrust(agent, client as unknown as AdminClient);
    return async () => {
      expect(await regions.announce()).toEqual([]);
      return called.splice(0);
    };
  }

  it('is reached while one host is up, and the node that responded is called first afterwards', async () => {
    for (const { name } of stores) {
      const announce = announcerOf(name, ['a', 'b']);
      const responder = (await announce()).at(-1);
      expect(await announce()).toEqual([responder]);
    }
  });

  it('receives calls spread across its store nodes', async () => {
    const called = (await Promise.all(stores.map(({ name }) => announcerOf(name)()))).flat();
    const counts = [...Map.groupBy(called, (address) => address).values()].map(({ length }) => length);
    expect(Math.max(...counts)).toBeLessThanOrEqual(5);
  });
});

it("a node survives an unreadable CA of another region, and reads that region's keys again", async () => {
  const { euHosts, eu } = await linked();
  const { state, regions } = eu.agent;
  const keys = state.get('region-keys/films-us')!;
  const polls = vi.spyOn(regions, 'pull');
  await euHosts.eventually(() => expect(polls).toHaveResolved());
  state.set(change('region-keys/films-us', { ...keys, authorities: ['unreadable'] }));
  await euHosts.eventually(() => expect(state.get('region-keys/films-us')).toEqual(keys));
});
