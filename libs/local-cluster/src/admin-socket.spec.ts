import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { adminSocketIn, type AdminConnection, connectCluster, type SupervisorApi } from '@app/cluster-admin';
import { CommandError, type Output, plainOutput } from '@app/terminal';
import { serveAdmin } from './admin-socket.js';

const directory = mkdtempSync(path.join(tmpdir(), 'triptych-socket-'));
const features = { active: ['ratings'], waiting: [] };
let close: () => void;
beforeAll(async () => {
  const cluster = {
    status: async () => ({ processes: [{ name: 'a1', role: 'store', state: 'running' }] }),
    admin: async (_: unknown, call: { path: string }) =>
      call.path === 'members' ? { epoch: 7 } : { store: { membership: { features } } },
  };
  const upgrade: SupervisorApi['upgrade'] = async (_, output) => {
    const progress = output.progress({ label: 'restarting zone-a' });
    progress.update({ detail: 'a1 does not respond' });
    progress.end();
    output.print('done');
  };
  const changeMembers: SupervisorApi['changeMembers'] = () =>
    Promise.reject(new CommandError('no', { cause: { reasonCode: 'node-is-up' } }));
  close = await serveAdmin(
    adminSocketIn(directory),
    cluster as unknown as AdminConnection,
    { upgrade, changeMembers } as SupervisorApi,
  );
});
afterAll(() => {
  close();
  rmSync(directory, { recursive: true });
});

/** Sends a request as the commands of release 0.1.0 do. */
async function oldRequest(method: string, url: string, body?: string): Promise<string> {
  const outgoing = request({ socketPath: adminSocketIn(directory), method, path: url, agent: false }).end(body);
  return text(((await once(outgoing, 'response')) as [IncomingMessage])[0]);
}

it('relays the progress of a long operation to the command', async () => {
  const seen: unknown[] = [];
  const progress: Output['progress'] = (task) => {
    seen.push(task);
    return { update: (state) => void seen.push(state), end: () => void seen.push('end') };
  };
  await connectCluster(directory, {})
    .supervisor()
    .upgrade({ build: null }, { ...plainOutput((line) => seen.push(line)), progress });
  expect(seen).toEqual([{ label: 'restarting zone-a' }, { detail: 'a1 does not respond' }, 'end', 'done']);
});

it('relays the reason code of an error', async () => {
  const changed = connectCluster(directory, {})
    .supervisor()
    .changeMembers(
      { kind: 'cancel' },
      plainOutput(() => {}),
    );
  await expect(changed).rejects.toMatchObject({ message: 'no', cause: { reasonCode: 'node-is-up' } });
  expect(JSON.parse(await oldRequest('POST', '/new', '{}'))).toEqual({
    error: 'unknown request',
    reasonCode: 'unknown-supervisor-call',
  });
});

it('serves the commands of older releases', async () => {
  expect(await oldRequest('POST', '/upgrade', '{"build":null}')).toBe('{"say":"done"}\n{"end":null}\n');
  expect(JSON.parse(await oldRequest('GET', '/members'))).toEqual({ epoch: 7 });
  expect(JSON.parse(await oldRequest('GET', '/features'))).toEqual(features);
});
