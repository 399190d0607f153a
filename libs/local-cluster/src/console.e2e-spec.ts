/** The console of a supervisor whose processes are stubs. */
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import type { ConsoleState } from '@app/contracts';
import { expect, it } from 'vitest';
import { states, stubClusters } from './testing/stub-clusters.js';

const stubs = stubClusters();

async function opened(environment: NodeJS.ProcessEnv = {}) {
  const page = path.join(path.dirname(stubs.directory), 'page');
  mkdirSync(page);
  writeFileSync(path.join(page, 'index.html'), 'the page');
  const cluster = await stubs.cluster(environment, { console: page, zones: 1 });
  const { origin, hash } = new URL(cluster.consoleUrl!);
  const ask = (method: string, at: string) =>
    fetch(`${origin}/console/${at}`, { method, headers: { authorization: `Bearer ${hash.replace('#token=', '')}` } });
  return { cluster, ask };
}

/** The first state that a browser gets. */
async function shown(stream: Response): Promise<ConsoleState> {
  let text = '';
  for await (const chunk of stream.body!) {
    text += Buffer.from(chunk).toString();
    const data = /^data: (.*)\n\n/m.exec(text)?.[1];
    if (data !== undefined) return JSON.parse(data) as ConsoleState;
  }
  throw new Error('the stream ended before it showed anything');
}

it('no longer shows a store node after it was removed', async () => {
  const { cluster, ask } = await opened();
  const { name } = await cluster.addStore('zone-a');
  expect((await shown(await ask('GET', 'events'))).processes).toContainEqual({
    name,
    role: 'store',
    zone: 'zone-a',
    state: 'running',
  });
  await cluster.removeStore(name);
  expect((await shown(await ask('GET', 'events'))).processes.map((process) => process.name)).not.toContain(name);
});

it.each([
  ['on', 200, 'exited'],
  ['off', 403, 'running'],
])('with faults %s answers a call to kill a zone with %i, even if no browser ever connected', async (faults, status, state) => {
  const { cluster, ask } = await opened({ TRIPTYCH_FAULTS: faults });
  expect((await ask('POST', 'zones/zone-a/kill')).status).toBe(status);
  expect(states(cluster).a1).toBe(state);
});
