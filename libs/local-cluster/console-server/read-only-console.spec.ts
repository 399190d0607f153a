import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import type { AdminConnection, ClusterRecord, ProcessRecord } from '@app/cluster-admin';
import type { ConsoleState } from '@app/contracts';
import { expect, it, onTestFinished } from 'vitest';
import { openReadOnlyConsole } from './read-only-console.js';
import { gatewayState, storeState } from './testing/sample-states.js';

const processOf = (name: string, role: string, zone: string) => ({ name, role, zone, state: 'running' }) as ProcessRecord;

it('follows the processes of a production cluster, and shows those that do not respond as unreachable', async () => {
  const processes = [processOf('a1', 'store', 'a'), processOf('g1', 'gateway', 'a'), processOf('g2', 'gateway', 'a')];
  const admin = async ({ name }: ProcessRecord, call: { path: string }) => {
    if (name === 'b1') throw new Error('timed out');
    if (name === 'c1') return { notReadyReason: 'waiting for zones' };
    return call.path === 'services' ? { circuits: [] } : name === 'a1' ? storeState() : gatewayState();
  };
  const status = async () =>
    ({ clusterId: 'films', replicationFactor: 3, processes: [...processes] }) as unknown as ClusterRecord;
  const directory = mkdtempSync(path.join(tmpdir(), 'read-only-console-'));
  const options = {
    connection: { status, admin: admin as AdminConnection['admin'] },
    hidesLists: true,
    directory,
    warn: () => {},
  };
  const opened = await openReadOnlyConsole({ ...options, port: 0 });
  onTestFinished(() => opened.close().finally(() => rmSync(directory, { recursive: true })));
  const { origin, port, hash } = new URL(opened.url);
  await expect(openReadOnlyConsole({ ...options, port: Number(port) })).rejects.toThrow('choose another port with --port');

  processes.push(processOf('b1', 'store', 'b'), processOf('c1', 'store', 'c'));
  const events = await fetch(`${origin}/console/events?user=ann`, { headers: { authorization: `Bearer ${hash.split('=')[1]}` } });
  let text = '';
  for await (const chunk of events.body!.pipeThrough(new TextDecoderStream())) if (/unreachable.*\n/.test((text += chunk))) break;
  const state = Object.assign(
    {},
    ...[...text.matchAll(/^data: (.*)\n/gm)].map(([, data]) => JSON.parse(data!) as object),
  ) as ConsoleState;
  expect(state.cluster).toMatchObject({ readOnly: true, faults: false });
  expect(state.list).toBeNull();
  expect(state.zones.map(({ zone }) => zone)).toEqual(['a', 'b', 'c']);
  expect(state.processes.flatMap((one) => (one.state === 'unreachable' ? one.name : []))).toEqual(['b1']);
  expect(state.zones.slice(1).map((zone) => zone.state)).toEqual(['unreachable', 'not ready']);
});
