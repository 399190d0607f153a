import { once } from 'node:events';
import {
  Agent,
  createServer,
  request,
  type IncomingMessage,
  type OutgoingHttpHeaders,
  type Server,
  type ServerResponse,
} from 'node:http';
import { connect, createServer as createTcpServer, type AddressInfo, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { Cors } from '@app/http';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Backlog } from './round-robin-backlog.js';
import { createRoundRobin } from './round-robin-server.js';
import { eventually } from '../../../libs/local-cluster/src/testing/condition.js';

const HOST = '127.0.0.1';
const closers: (() => void)[] = [];
afterEach(() => {
  for (const close of closers.splice(0)) close();
});

async function listen<T extends Server | ReturnType<typeof createTcpServer>>(server: T): Promise<{ host: string; port: number }> {
  server.listen(0, HOST);
  await once(server, 'listening');
  closers.push(() => {
    if ('closeAllConnections' in server) server.closeAllConnections();
    server.close();
  });
  return { host: HOST, port: (server.address() as AddressInfo).port };
}

/** A fake gateway that responds with its name, the request as received, and the bytes of the body. */
async function gateway(name: string) {
  const seen: { method?: string; url?: string; rawHeaders: string[]; body: string }[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((incoming, outgoing) => {
    const chunks: Buffer[] = [];
    incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
    incoming.on('end', () => {
      const { method, url, rawHeaders } = incoming;
      seen.push({ method, url, rawHeaders, body: Buffer.concat(chunks).toString() });
      outgoing.setHeader('Served-By', name);
      outgoing.end(name);
    });
  });
  server.on('connection', (socket) => sockets.add(socket));
  return { ...(await listen(server)), seen, sockets, server };
}

/** A port at which every connection is refused. */
async function refused() {
  const server = createTcpServer().listen(0, HOST);
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, 'close');
  return { host: HOST, port };
}

interface Reply {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: string;
}
async function send(
  port: number,
  options: { method?: string; path?: string; headers?: OutgoingHttpHeaders; body?: Readable | string; agent?: Agent } = {},
): Promise<Reply> {
  const { body, ...rest } = options;
  const outgoing = request({ host: HOST, port, agent: false, ...rest });
  if (body instanceof Readable) body.pipe(outgoing);
  else outgoing.end(body);
  const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
  incoming.setEncoding('utf8');
  let text = '';
  for await (const chunk of incoming) text += chunk as string;
  // This fails if the connection is reset while the request body is still being sent.
  if (!outgoing.closed) await once(outgoing, 'close');
  return { status: incoming.statusCode ?? 0, headers: incoming.headers, body: text };
}

describe('the round robin', () => {
  it('sends each request to the next gateway, even on one connection', async () => {
    const gateways = [await gateway('a'), await gateway('b'), await gateway('c')];
    const { port } = await listen(createRoundRobin(gateways));
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    closers.push(() => agent.destroy());
    let served = '';
    for (let turn = 0; turn < 6; turn++) served += (await send(port, { agent })).body;
    expect(['abcabc', 'bcabca', 'cabcab']).toContain(served);
  });

  it('completes a request from a shared port after its own socket has closed', async () => {
    const slow = createServer();
    const roundRobin = createRoundRobin([await listen(slow)]);
    await listen(roundRobin);
    const { port } = await listen(createTcpServer((socket) => roundRobin.emit('connection', socket)));
    const reply = send(port);
    const [, response] = (await once(slow, 'request')) as [unknown, ServerResponse];
    await once(roundRobin.close(), 'close');
    response.end('late');
    expect(await reply).toMatchObject({ status: 200, body: 'late' });
  });

  it('reports the requests that it rejects under overload, and still forwards health checks', async () => {
    const isFull = vi.spyOn(Backlog.prototype, 'isFull', 'get').mockReturnValue(true);
    closers.push(() => isFull.mockRestore());
    const rejected: string[] = [];
    const { port } = await listen(createRoundRobin([await gateway('a')], { onOverload: (method) => rejected.push(method) }));
    expect((await send(port, { path: '/health/live' })).status).toBe(200);
    expect((await send(port, { method: 'PUT', path: '/v1/x' })).status).toBe(503);
    expect(rejected).toEqual(['PUT']);
  });

  it('reuses its connections to the gateways', async () => {
    const only = await gateway('a');
    const { port } = await listen(createRoundRobin([only]));
    for (let turn = 0; turn < 10; turn++) await send(port);
    expect(only.seen).toHaveLength(10);
    expect(only.sockets.size).toBe(1);
  });

  it('tries the next gateway if one refuses the connection, with the same method, path, headers and body', async () => {
    const alive = await gateway('b');
    const { port } = await listen(createRoundRobin([await refused(), alive]));
    const body = 'x'.repeat(200_000);
    for (const turn of [1, 2]) {
      const reply = await send(port, {
        method: 'PUT',
        path: '/v1/a%20b?c=%2F',
        headers: { 'X-Turn': String(turn) },
        body: Readable.from([body]),
      });
      expect(reply).toMatchObject({ status: 200, body: 'b' });
    }
    expect(alive.seen.map(({ method, url, body: got }) => [method, url, got.length])).toEqual([
      ['PUT', '/v1/a%20b?c=%2F', body.length],
      ['PUT', '/v1/a%20b?c=%2F', body.length],
    ]);
    expect(alive.seen.map(({ rawHeaders }) => rawHeaders[rawHeaders.indexOf('X-Turn') + 1])).toEqual(['1', '2']);
  });

  it('tries only once more: two refusals are a 503 that says nothing was sent', async () => {
    const third = await gateway('c');
    // Each request starts at a different gateway and tries at most two. Only the request that starts at the second gateway is
    // refused twice.
    const { port } = await listen(createRoundRobin([third, await refused(), await refused()]));
    const replies = [await send(port), await send(port), await send(port)];
    expect(replies.map(({ status }) => status).sort((a, b) => a - b)).toEqual([200, 200, 503]);
    const refusal = replies.find(({ status }) => status === 503);
    expect(refusal?.headers['content-type']).toBe('application/problem+json');
    expect(JSON.parse(refusal?.body ?? '')).toMatchObject({ status: 503, code: 'WIRE_UNREACHABLE' });
  });

  it('never repeats a request that was sent: if the gateway dies with it, the answer is 502', async () => {
    let received = 0;
    const dying = createServer((incoming) => {
      received += 1;
      incoming.on('data', () => incoming.socket.destroy());
    });
    const other = await gateway('b');
    const { port } = await listen(createRoundRobin([other, await listen(dying)]));
    const reply = await send(port, { method: 'PUT', body: '{}' });
    expect(reply.status).toBe(502);
    expect(JSON.parse(reply.body)).toMatchObject({ code: 'WIRE_CONNECTION_LOST' });
    expect(received).toBe(1);
    expect(other.seen).toHaveLength(0);
  });

  it('answers 504 if the gateway does not answer', async () => {
    const silent = createServer(() => {});
    const { port } = await listen(createRoundRobin([await listen(silent)], { answerTimeoutMs: 50 }));
    const reply = await send(port);
    expect(reply.status).toBe(504);
    expect(JSON.parse(reply.body)).toMatchObject({ code: 'DEADLINE_EXCEEDED' });
  });

  it.each(['export', 'erase'])('waits longer for the %s of a user, whose deadline is longer', async (action) => {
    const slow = createServer((_, outgoing) => void setTimeout(() => outgoing.end('done'), 200));
    const { port } = await listen(createRoundRobin([await listen(slow)], { answerTimeoutMs: 50 }));
    expect(await send(port, { path: `/v1/users/ann/${action}` })).toMatchObject({ status: 200, body: 'done' });
  });

  it('does not time out an idle event stream', async () => {
    const TIMEOUT_MS = 250; // the response headers must arrive within this time
    let stream!: ServerResponse;
    const events = createServer((_, outgoing) => {
      stream = outgoing.writeHead(200, { 'Content-Type': 'text/event-stream' });
      outgoing.write('retry: 1\n\n');
    });
    const { port } = await listen(createRoundRobin([await listen(events)], { answerTimeoutMs: TIMEOUT_MS }));
    const outgoing = request({ host: HOST, port, agent: false }).end();
    const [answer] = (await once(outgoing, 'response')) as [IncomingMessage];
    let text = '';
    answer.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    const beganMs = performance.now();
    await eventually('several timeouts', () => performance.now() - beganMs > 3 * TIMEOUT_MS);
    stream.end('data: 1\n\n');
    await once(answer, 'end');
    expect(text).toBe('retry: 1\n\ndata: 1\n\n');
  });

  it('streams both ways: each side gets the beginning before the other has finished', async () => {
    const echo = createServer((incoming, outgoing) => incoming.pipe(outgoing));
    const { port } = await listen(createRoundRobin([await listen(echo)]));
    const outgoing = request({ host: HOST, port, method: 'POST', agent: false });
    outgoing.write('one ');
    const [incoming] = (await once(outgoing, 'response')) as [IncomingMessage];
    const [first] = (await once(incoming, 'data')) as [Buffer];
    expect(String(first)).toBe('one ');
    const ended = once(incoming, 'end');
    outgoing.end('two');
    const [second] = (await once(incoming, 'data')) as [Buffer];
    expect(String(second)).toBe('two');
    await ended;
  });

  it('does not read a body faster than the gateway takes it', async () => {
    let upstream: IncomingMessage | undefined;
    const slow = createServer((incoming) => {
      upstream = incoming.pause();
    });
    const { port } = await listen(createRoundRobin([await listen(slow)]));
    let produced = 0;
    const endless = new Readable({
      read() {
        produced += 65_536;
        this.push(Buffer.alloc(65_536));
      },
    });
    const outgoing = request({ host: HOST, port, method: 'POST', agent: false });
    outgoing.on('error', () => {});
    endless.pipe(outgoing);
    await eventually('the gateway has the request', () => upstream);
    // Data accumulates in the buffers of the kernel and of Node. Once those are full, the transfer stalls.
    let [last, looksAlike] = [-1, 0];
    const settled = await eventually('nothing moves', () => {
      looksAlike = produced === last ? looksAlike + 1 : 0;
      last = produced;
      return looksAlike >= 10 && produced;
    });
    expect(settled).toBeLessThan(64 * 1024 * 1024);
    outgoing.destroy();
  });

  it('closes the request to the gateway when the device disconnects', async () => {
    let left = false;
    const waiting = createServer((incoming) => incoming.socket.on('close', () => (left = true)));
    const heard = once(waiting, 'request');
    const { port } = await listen(createRoundRobin([await listen(waiting)]));
    const outgoing = request({ host: HOST, port, agent: false, headers: { connection: 'keep-alive' } });
    outgoing.on('error', () => {});
    outgoing.end();
    await heard;
    outgoing.destroy();
    expect(await eventually('the gateway sees its connection closed', () => left)).toBe(true);
  });

  it.each([{ 'Content-Length': '100' }, {}])(
    'cuts the answer off where the gateway did, instead of ending it well: %o',
    async (headers) => {
      const cut = createServer((incoming, outgoing) => {
        outgoing.writeHead(200, headers);
        outgoing.write('half', () => incoming.socket.destroy());
      });
      const { port } = await listen(createRoundRobin([await listen(cut)]));
      await expect(send(port)).rejects.toThrow('aborted');
    },
  );

  it('forwards headers unchanged, without those about one connection', async () => {
    const only = await gateway('a');
    const { port } = await listen(createRoundRobin([only]));
    await send(port, {
      headers: {
        'X-CaSe': 'Kept',
        'X-Twice': ['a=1', 'b=2'],
        Connection: 'close, X-Hop',
        'X-Hop': 'one',
        TE: 'trailers',
        'Keep-Alive': 'timeout=1',
      },
    });
    const headers = only.seen[0]?.rawHeaders ?? [];
    expect(headers).toContain('X-CaSe');
    const names = headers.filter((_, index) => index % 2 === 0);
    expect(names.filter((name) => /^(x-hop|te|keep-alive)$/i.test(name))).toEqual([]);
    expect(names.filter((name) => name === 'X-Twice')).toHaveLength(2);
    expect(headers[headers.indexOf('Connection') + 1]).toBe('keep-alive');
    expect(headers[headers.indexOf('Host') + 1]).toBe(`${HOST}:${port}`);
  });

  it.each(['PUT', 'POST', 'PATCH', 'DELETE', 'GET'])('a %s without a body reaches the gateway without one', async (method) => {
    const only = await gateway('a');
    const { port } = await listen(createRoundRobin([only]));
    // Like `curl -X PUT`, send neither Content-Length nor Transfer-Encoding.
    const socket = connect(port, HOST);
    socket.write(`${method} / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`);
    let text = '';
    for await (const chunk of socket) text += String(chunk);
    expect(text).toMatch(/^HTTP\/1\.1 200 /);
    expect(only.seen[0]?.method).toBe(method);
    expect(only.seen[0]?.rawHeaders.map((name) => name.toLowerCase())).not.toContain('transfer-encoding');
  });

  it('forwards responses without a body, and those to HEAD', async () => {
    const bare = createServer((incoming, outgoing) => {
      outgoing.writeHead(incoming.method === 'HEAD' ? 200 : 204, incoming.method === 'HEAD' ? { 'Content-Length': '7' } : {});
      outgoing.end();
    });
    const { port } = await listen(createRoundRobin([await listen(bare)]));
    expect(await send(port, { method: 'DELETE' })).toMatchObject({ status: 204, body: '' });
    const head = await send(port, { method: 'HEAD' });
    expect(head).toMatchObject({ status: 200, body: '' });
    expect(head.headers['content-length']).toBe('7');
  });

  it('recovers when a gateway that it was connected to is killed and restarted', async () => {
    const first = await gateway('a');
    const second = await gateway('b');
    const { port } = await listen(createRoundRobin([first, second]));
    for (let turn = 0; turn < 4; turn++) expect((await send(port)).status).toBe(200);
    first.server.closeAllConnections();
    first.server.close();
    await once(first.server, 'close');
    const served = [];
    for (let turn = 0; turn < 4; turn++) served.push((await send(port)).body);
    expect(served).toEqual(['b', 'b', 'b', 'b']);
    first.server.listen(first.port, HOST);
    await once(first.server, 'listening');
    const again = new Set<string>();
    for (let turn = 0; turn < 2; turn++) again.add((await send(port)).body);
    expect(again).toEqual(new Set(['a', 'b']));
  });

  it('tells an EventSource when to come back, since it would give up for good on any status but 200', async () => {
    const silent = await listen(createServer(() => {}));
    const dying = await listen(createServer((incoming) => incoming.socket.destroy()));
    for (const [gateways, code] of [
      [[silent], 'DEADLINE_EXCEEDED'],
      [[await refused()], 'WIRE_UNREACHABLE'],
      [[dying], 'WIRE_CONNECTION_LOST'],
    ] as const) {
      const { port } = await listen(createRoundRobin(gateways, code === 'DEADLINE_EXCEEDED' ? { answerTimeoutMs: 50 } : {}));
      const { status, headers, body } = await send(port, { headers: { accept: 'text/event-stream' } });
      expect([status, headers['content-type'], headers['cache-control']]).toEqual([
        200,
        'text/event-stream',
        'no-store, no-transform',
      ]);
      expect(body).toMatch(new RegExp(`^retry: \\d+\n\nevent: unavailable\ndata: {.*"code":"${code}".*}\n\n$`));
    }
  });

  it('ends an event stream that is silent for longer than gateways are', async () => {
    const paused = createServer(
      (_, outgoing) => void outgoing.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('retry: 1\n\n'),
    );
    const { port } = await listen(createRoundRobin([await listen(paused)], { streamTimeoutMs: 50 }));
    await expect(send(port)).rejects.toThrow('aborted');
  });

  it('answers data that is not HTTP with a problem, like the gateways', async () => {
    const { port } = await listen(createRoundRobin([await gateway('a')]));
    const socket = connect(port, HOST);
    let answer = '';
    socket.on('data', (chunk) => (answer += String(chunk)));
    socket.write('\u0016\u0003\u0001 hello\r\n\r\n');
    await once(socket, 'close');
    expect(answer).toMatch(/^HTTP\/1\.1 400 [^]*application\/problem\+json/);
    expect(JSON.parse(answer.slice(answer.indexOf('{')))).toMatchObject({
      status: 400,
      code: 'REQUEST_INVALID',
      detail: 'the request is not valid HTTP',
    });
  });

  it('adds CORS headers to its own refusals, so that pages can read them', async () => {
    const { port } = await listen(createRoundRobin([await refused()], { cors: new Cors(['https://tv.example']) }));
    const { status, headers } = await send(port, { headers: { origin: 'https://tv.example' } });
    expect([status, headers['access-control-allow-origin']]).toEqual([503, 'https://tv.example']);
  });
});
