/** Stands in for the database in which a team's follower keeps its copy of a list. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { onTestFinished } from 'vitest';

/** A POST stores an owner's list, even if its client has gone by then. A GET returns the known owners. */
export async function startMirror() {
  const mirror = {
    url: '',
    /** Each owner's list, in any text form that the follower chooses. */
    lists: new Map<string, string>(),
    /** The replica that made the last call for each owner. */
    callers: new Map<string, string>(),
    /** How long the next call for an owner takes. */
    delaysMs: new Map<string, number>(),
    calls: 0,
  };
  async function apply(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.method === 'GET') return void response.end(JSON.stringify([...mirror.lists.keys()]));
    const body = await json(request).catch(() => null);
    if (body === null) return;
    const { replica, owner, list } = body as { replica: string; owner: string; list: string };
    const delayMs = mirror.delaysMs.get(owner) ?? 0;
    mirror.delaysMs.delete(owner);
    mirror.callers.set(owner, replica);
    mirror.calls++;
    await delay(delayMs);
    mirror.lists.set(owner, list);
    mirror.calls--;
    response.end();
  }
  const server = createServer((request, response) => void apply(request, response)).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  mirror.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return mirror;
}
