import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import type { AdminConnection, ClusterRecord } from '@app/cluster-admin';
import { type Output, plainOutput } from '@app/terminal';
import type { SupervisedProcess } from '../supervisor/supervised-process.js';
import { startProcesses } from './start-processes.js';

let server: Server;
afterEach(() => server.close().closeAllConnections());

/** Starts two fake store nodes and a gateway, which is ready once `reason` returns null. Returns the progress reports. */
async function start(reason: () => string | null, timeoutMs: number, reasonCode?: string): Promise<string[]> {
  server = createServer((_, response) => {
    const detail = reason();
    response.writeHead(detail === null ? 200 : 503).end(JSON.stringify({ detail, reasonCode }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const children = ['a1', 'b1', 'gateway-a'].map((name) => {
    const plan = { name, role: name.startsWith('gateway') ? 'gateway' : 'store', host: '127.0.0.1', port };
    const child = { plan, record: plan, state: 'waiting', start: async (): Promise<void> => void (child.state = 'running') };
    return child as unknown as SupervisedProcess;
  });
  const connection = { status: async () => ({ processes: [] }) as unknown as ClusterRecord } as AdminConnection;
  const details: string[] = [];
  const progress: Output['progress'] = () => ({ update: ({ detail = '' }) => void details.push(detail), end: () => {} });
  const output = { ...plainOutput(() => {}), progress };
  const { signal } = new AbortController();
  await startProcesses({ children, connection, timeoutMs, beforeGateways: async () => {}, output, signal });
  return details;
}

it('reports the processes that it is waiting for', async () => {
  expect(await start(() => null, 60_000)).toEqual(expect.arrayContaining(['waiting for a1, b1', 'waiting for gateway-a']));
});

it('fails if a gateway makes no progress', async () => {
  await expect(start(() => 'stuck', 100)).rejects.toThrow('gateway-a listens but was not ready in 0.1 s; see its log');
});

it('does not wait for a gateway that waits for a restore', async () => {
  await expect(start(() => 'any wording', 5_000, 'restore-pending')).resolves.toContain('waiting for gateway-a');
});

it('waits beyond the timeout while a gateway makes progress, and reports that progress', async () => {
  let percent = 0;
  // Polls are at least 50 ms apart, so 25 of them exceed the timeout.
  const details = await start(() => ((percent += 4) > 100 ? null : `${percent}% of all lists can be read`), 1_000);
  expect(details.at(-1)).toBe('waiting for the gateways to be ready (100% of all lists can be read)');
});
