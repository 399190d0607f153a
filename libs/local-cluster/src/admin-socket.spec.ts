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
let close: () => void;
beforeAll(async () => {
  const upgrade: SupervisorApi['upgrade'] = async (_, output) => {
    const progress = output.progress({ label: 'restarting zone-a' });
    progress.update({ detail: 'a1 does not respond' });
    progress.end();
    output.print('done');
  };
  const changeMembers: SupervisorApi['changeMembers'] = () =>
    Promise.reject(new CommandError('no', { cause: { reasonCode: 'node-is-up' } }));
  close = await serveAdmin(adminSocketIn(directory), {} as AdminConnection, { upgrade, changeMembers } as SupervisorApi);
});
afterAll(() => {
  close();
  rmSync(directory, { recursive: true });
});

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
  const outgoing = request({ socketPath: adminSocketIn(directory), method: 'POST', path: '/new', agent: false }).end('{}');
  const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
  expect(JSON.parse(await text(response))).toEqual({ error: 'unknown request', reasonCode: 'unknown-supervisor-call' });
});
