/** Behavior specific to HTTP. transports-contract.spec.ts has the rest. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createSecureServer } from 'node:http2';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { firstValueFrom } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { z } from 'zod';
import type { CallContext, TriptychError } from '@app/contracts';
import { GATEWAY, TestCertificates } from '../../../wire/src/testing/test-certificates.js';
import { read } from '../declaration/method-declaration.js';
import { defineService } from '../declaration/service-declaration.js';
import type { ServiceCall } from '../service.js';
import { type LoopbackHttp, loopbackHttp } from '../testing/loopback-http.js';
import { contextFor, gatewayEnvironment } from '../testing/transport-environment.js';
import type { Addresses } from './addresses.js';
import { type HttpOptions, overHttp } from './over-http.js';

type Films = Record<'similar' | 'lenient' | 'report', ServiceCall<any, unknown>>;
const declaration = defineService<Films>('films', {
  similar: read({ http: 'GET /films/{film}/similar' }),
  lenient: read<{ film: string }, unknown>({
    http: { route: 'GET /{film}', onStatus: { 404: ({ film }) => ({ unknown: film }), 402: (_, body) => ({ body }) } },
  }),
  report: 'write',
});

let server: LoopbackHttp;
let received: { request: IncomingMessage; body: string }[];
let respond: (response: ServerResponse) => unknown;
beforeEach(async () => {
  received = [];
  respond = (response) => response.end('{}');
  server = await loopbackHttp((request, response, body) => {
    received.push({ request, body });
    respond(response);
  });
});
afterEach(() => server.close());

function connect(addresses: Addresses = server.url, options?: HttpOptions) {
  const connection = overHttp(addresses, options).connect(declaration, gatewayEnvironment());
  onTestFinished(() => connection.close());
  return connection;
}
/** Resolves with the reply or the error. */
const outcomeOf = (call: Films['similar'], context: Partial<CallContext> = {}): Promise<any> =>
  firstValueFrom(call({ film: 'a/b', limit: 3 }, { ...contextFor(), ...context })).catch((error: unknown) => error);

describe('a request over HTTP', () => {
  it('follows its route below the base path, and is POST /method by default', async () => {
    const { service } = connect(`${server.url}/api/v2/`);
    await outcomeOf(service.similar);
    await outcomeOf(service.report);
    expect(received.map(({ request, body }) => [request.method, request.url, request.headers['content-type'], body])).toEqual([
      ['GET', '/api/v2/films/a%2Fb/similar?limit=3', undefined, ''],
      ['POST', '/api/v2/report', 'application/json', '{"film":"a/b","limit":3}'],
    ]);
  });

  it('has a valid traceparent for any trace id, and no deadline header without a deadline', async () => {
    const { similar } = connect().service;
    await outcomeOf(similar, { traceId: 'ab'.repeat(16), span: 'cd'.repeat(8), deadlineMs: Infinity });
    for (const traceId of ['my-id', 'my-id', '0'.repeat(32)]) await outcomeOf(similar, { traceId });
    const [traced, ...others] = received.map(({ request }) => request.headers);
    expect([traced!.traceparent, traced!['deadline-ms']]).toEqual([`00-${'ab'.repeat(16)}-${'cd'.repeat(8)}-01`, undefined]);
    for (const { traceparent } of others) expect(traceparent).toMatch(/^00-(?!0{32})[0-9a-f]{32}-[0-9a-f]{16}-00$/);
    expect(others[0]!.traceparent!.slice(0, 35)).toBe(others[1]!.traceparent!.slice(0, 35));
  });

  it("has the team's headers, which may depend on the context", async () => {
    await outcomeOf(connect(server.url, { headers: { Accept: 'application/vnd.films', absent: undefined } }).service.similar);
    const { similar } = connect(server.url, { headers: ({ principal }) => ({ 'X-User': principal.name }) }).service;
    await outcomeOf(similar);
    expect(await outcomeOf(similar, { principal: { kind: 'device', name: 'a\r\nb' } })).toBeInstanceOf(TypeError);
    expect(received.map(({ request }) => request.headers)).toMatchObject([
      { accept: 'application/vnd.films' },
      { 'x-user': 'ann' },
    ]);
  });

  it('is not sent if the caller leaves before the connection opens', async () => {
    const { similar, report } = connect().service;
    await import('undici');
    const leaving = report({}, contextFor()).subscribe();
    await new Promise((resolve) => process.nextTick(resolve));
    leaving.unsubscribe();
    await outcomeOf(similar);
    expect(received.map(({ request }) => request.method)).toEqual(['GET']);
  });

  it('resets its connection if the caller leaves, so that the kernel does not deliver it later', async () => {
    respond = () => {};
    const leaving = connect().service.report({}, contextFor()).subscribe();
    await vi.waitFor(() => expect(received).toHaveLength(1), { interval: 2, timeout: 5_000 });
    const { socket } = received[0]!.request;
    leaving.unsubscribe();
    await new Promise((resolve) => socket.once('close', resolve));
    expect(socket.errored).toMatchObject({ code: 'ECONNRESET' });
  });

  it('reuses connections, also after an error status, until the transport is closed', async () => {
    const connection = connect();
    respond = (response) => response.writeHead(404).end('<html>');
    for (let call = 0; call < 6; call++) await outcomeOf(connection.service.similar);
    const sockets = [...new Set(received.map(({ request }) => request.socket))];
    // undici frees a connection one tick after its response, so calls in direct succession alternate between two.
    expect(sockets.length).toBeLessThanOrEqual(2);
    await connection.close();
    await vi.waitFor(() => expect(sockets.filter(({ destroyed }) => !destroyed)).toEqual([]), { interval: 2 });
  });

  it('moves to another zone if the connection is refused, but a write that was received is not repeated', async () => {
    const stopped = await loopbackHttp(() => {});
    await stopped.close();
    expect(await outcomeOf(connect({ b: [server.url], a: stopped.url }).service.report)).toEqual({});
    respond = (response) => response.destroy();
    const error = await outcomeOf(connect([server.url, server.url]).service.report);
    expect([error.code, error.applied, received.length]).toEqual(['SERVICE_FAILED', 'unknown', 2]);
  });
});

describe('a request over HTTPS', () => {
  const certificates = new TestCertificates();
  const credentials = () => {
    const [key, cert] = ['key', 'crt'].map((type) => readFileSync(`${certificates.of(GATEWAY)}/tls.${type}`));
    return { key, cert };
  };

  it('needs a trusted certificate, and resets its connection if the caller leaves', async () => {
    const secure = createServer(credentials(), (request, response) => request.method === 'GET' && response.end('{}'));
    await once(secure.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void (secure.close(), vi.unstubAllEnvs()));
    const { similar, report } = connect(`https://127.0.0.1:${(secure.address() as AddressInfo).port}`).service;
    expect(await outcomeOf(similar)).toMatchObject({ code: 'SERVICE_UNREACHABLE' });
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    expect(await outcomeOf(similar)).toEqual({});
    const leaving = report({}, contextFor()).subscribe();
    const [{ socket }] = (await once(secure, 'request')) as [IncomingMessage];
    leaving.unsubscribe();
    await new Promise((resolve) => socket.once('close', resolve));
    expect(socket.errored).toMatchObject({ code: 'ECONNRESET' });
  });

  it('uses HTTP/1.1 even if the server prefers HTTP/2, whose shared connection could not be reset', async () => {
    const secure = createSecureServer({ ...credentials(), allowHTTP1: true }, ({ httpVersion }, response) =>
      response.end(JSON.stringify({ httpVersion })),
    );
    await once(secure.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void (secure.close(), vi.unstubAllEnvs()));
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    const { similar } = connect(`https://127.0.0.1:${(secure.address() as AddressInfo).port}`).service;
    expect(await outcomeOf(similar)).toEqual({ httpVersion: '1.1' });
  });
});

describe('a response over HTTP', () => {
  it.each([
    [200, '\ufeff{"a":"é"}', { a: 'é' }],
    [201, 'null', null],
    [200, '', undefined],
    [204, '', undefined],
  ])('with status %i and the body %j is a reply', async (status, body, reply) => {
    respond = (response) => response.writeHead(status).end(body);
    expect(await outcomeOf(connect().service.similar)).toEqual(reply);
  });

  it.each([
    [200, 'SERVICE_REPLY_INVALID'],
    [302, 'SERVICE_FAILED'],
    [400, 'REQUEST_INVALID'],
    [401, 'SERVICE_REJECTED'],
    [403, 'SERVICE_REJECTED'],
    [404, 'ITEM_NOT_FOUND'],
    [408, 'SERVICE_REJECTED'],
    [409, 'REQUEST_CONFLICT'],
    [422, 'REQUEST_INVALID'],
    [429, 'SERVICE_REJECTED'],
    [502, 'SERVICE_FAILED'],
  ])('with status %i and an HTML page is %s, which does not show the page', async (status, code) => {
    respond = (response) => response.writeHead(status, { location: '/elsewhere' }).end('<html>secret</html>');
    const error: TriptychError = await outcomeOf(connect().service.similar);
    expect([error.code, received.length]).toEqual([code, 1]);
    expect(JSON.stringify([error.message, error.details])).not.toContain('secret');
  });

  it('is replaced if the route handles its status', async () => {
    respond = (response) => response.writeHead(404).end('<html>');
    expect(await outcomeOf(connect().service.lenient)).toEqual({ unknown: 'a/b' });
  });

  it.each([
    ['{"reason":"declined"}', { reason: 'declined' }],
    ['<html>', undefined],
  ])('with the body %s is passed to the handler of its status', async (text, body) => {
    respond = (response) => response.writeHead(402).end(text);
    expect(await outcomeOf(connect().service.lenient)).toEqual({ body });
  });

  it('is aborted as soon as it exceeds the maximum size', async () => {
    const { similar } = connect(server.url, { responseMaxBytes: 5 }).service;
    respond = (response) => response.end('"abc"');
    expect(await outcomeOf(similar)).toBe('abc');
    respond = (response) => response.write('"abcde');
    expect((await outcomeOf(similar)).message).toBe('the service films sent a response of more than 5 bytes');
    await vi.waitFor(() => expect(received[1]!.request.socket.destroyed).toBe(true), { interval: 2 });
  });

  it('is a failure if it is truncated or not UTF-8', async () => {
    const { similar } = connect().service;
    respond = (response) => response.writeHead(200, { 'content-length': 9 }).write('12', () => response.destroy());
    expect((await outcomeOf(similar)).code).toBe('SERVICE_FAILED');
    respond = (response) => response.end(Buffer.from('"é"', 'latin1'));
    expect((await outcomeOf(similar)).code).toBe('SERVICE_REPLY_INVALID');
  });
});

describe('overHttp at startup', () => {
  it.each<[unknown, string]>([
    [undefined, 'The service has no address.'],
    [{}, 'The service has no address.'],
    [{ a: [] }, 'The service has no address in zone a.'],
    ['localhost:8080', '"localhost:8080" is not a valid address'],
    ['http://ann:secret@localhost/?key=secret', 'The address "http://localhost/?..." must not have credentials'],
  ])('rejects the addresses %j', (addresses, message) => {
    expect(() => overHttp(addresses as Addresses)).toThrow(message);
  });

  it('rejects invalid options, streams and routes', () => {
    expect(() => overHttp(server.url, { headers: { 'Content-Length': '1' } })).toThrow('cannot send the header "Content-Length"');
    expect(() => overHttp(server.url, { responseMaxBytes: NaN })).toThrow('must be at least 1');
    const connecting = (find: any) => () => overHttp(server.url).connect(defineService('x', { find }), gatewayEnvironment());
    expect(connecting('stream')).toThrow('x.find is a stream');
    expect(connecting(read({ request: z.object({ film: z.string() }), http: 'GET /{id}' }))).toThrow('the parameter {id}');
  });
});
