import path from 'node:path';
import { expect, it } from 'vitest';
import type { RegisteredWorkers } from '@app/admin-api';
import { fingerprintOf, newCredential } from '@app/certificates';
import { createAgentDirectory } from '../agent-directory.js';
import { change } from '../state-keys.js';
import { agentCluster, freePort, type TestProcess } from '../testing/agent-cluster.js';

const key = (letter: string) => letter.repeat(43);
const register = async ({ agent }: TestProcess, ...keys: string[]) =>
  (await agent.call<RegisteredWorkers>('a1', { method: 'POST', path: 'cluster/workers', body: { keys }, timeoutMs: 20_000 }))
    .names;
const workersIn = ({ agent }: TestProcess) => agent.processes().flatMap(({ name, workerOf }) => (workerOf ? name : []));

it('names the workers of the caller, revokes those that it omits, and never reuses a name or a key', async () => {
  const { a, b } = await agentCluster().threeHosts();
  expect(await register(b, key('x'), key('y'))).toEqual(['b1-w2', 'b1-w3']);
  expect(await register(a, key('z'))).toEqual(['a1-w2']);
  expect(await register(b, key('x'), key('y'))).toEqual(['b1-w2', 'b1-w3']);
  expect(await register(b, key('x'))).toEqual(['b1-w2']);
  expect(await register(b, key('x'), key('y'), key('w'), key('z'), a.agent.key)).toEqual(['b1-w2', null, 'b1-w4', null, null]);
  expect(workersIn(a)).toEqual(['a1-w2', 'b1-w2', 'b1-w4']);

  await a.agent.call('a1', { method: 'DELETE', path: 'processes/b1', timeoutMs: 20_000 });
  expect(workersIn(a)).toEqual(['a1-w2']);
});

it('needs a majority of the hosts for a change, however many workers are down', async () => {
  const { a, b, c } = await agentCluster().threeHosts();
  await register(c, key('x'), key('y'), key('z'));
  const { address } = c.agent.options;
  await c.stop();
  for (const { name, ...entry } of a.agent.processes())
    if (entry.workerOf) a.agent.state.set(change(`process/${name}`, { ...entry, address }));
  expect(await register(a, key('v'))).toEqual(['a1-w2']);

  await b.stop();
  expect(await register(a, key('v'))).toEqual(['a1-w2']);
  await expect(register(a)).rejects.toMatchObject({ code: 'STORE_QUORUM_UNAVAILABLE' });
});

it('keeps a worker with its host if a seed has lost its directory, and does not know the worker', async () => {
  const cluster = agentCluster();
  const a = await cluster.init();
  const credential = newCredential(Date.now());
  await register(a, fingerprintOf(credential.certificate));
  const directory = path.join(cluster.root, 'worker');
  const identity = { clusterId: 'films', name: 'a1-w2', role: 'store', credential } as const;
  createAgentDirectory(directory, identity, a.agent.state.entriesFor('store'));

  const address = { host: '127.0.0.1', port: 1, adminPort: await freePort() };
  const seeds = [{ host: address.host, port: address.adminPort }];
  await cluster.start(path.join(cluster.root, 'empty'), { clusterId: 'films', name: 'b1', role: 'store', address, seeds });
  const worker = await cluster.start(directory, { seeds });
  const hasMetSeed = () =>
    worker.agent.state.get('process/b1') !== undefined || cluster.warnings.join().includes(`:${address.adminPort}`);
  await cluster.eventually(() => expect([worker.agent.hasSynced, hasMetSeed()]).toEqual([true, true]));
  expect(workersIn(worker)).toEqual(['a1-w2']);
});
