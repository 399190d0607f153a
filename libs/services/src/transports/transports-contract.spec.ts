/** One declaration and one implementation, called in every supported way. Callers must not be able to tell them apart. */
import 'reflect-metadata';
import type { AddressInfo, Server } from 'node:net';
import { Controller, Module, NotFoundException } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClientTCP, Ctx, MessagePattern, Payload, RpcException, Transport as NestTransport } from '@nestjs/microservices';
import { defer, firstValueFrom, lastValueFrom, Observable, of, throwError, toArray } from 'rxjs';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { isTransient, isUnavailable, withDeadline } from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, WireClient, WireServer } from '@app/wire';
import { WireClientProxy, WireContext } from '@app/wire/nest';
import { GATEWAY, TestCertificates } from '../../../wire/src/testing/test-certificates.js';
import { defineService } from '../declaration/service-declaration.js';
import { ServiceExceptionFilter, ServiceTransport, type ServiceTransportOptions } from '../nest/index.js';
import { remoteService } from '../remote/remote-service.js';
import { serveService } from '../remote/serve-service.js';
import type { ServiceCall } from '../service.js';
import { loopbackHttp } from '../testing/loopback-http.js';
import { contextFor, gatewayEnvironment } from '../testing/transport-environment.js';
import { overClientProxy } from './over-client-proxy.js';
import { overHttp } from './over-http.js';
import { overWire } from './over-wire.js';
import type { Connection, Transport } from './transport.js';

type Probe = Record<'ask', ServiceCall<unknown, unknown>>;
const declaration = defineService<Probe>('probe', { ask: 'read' });

/** The implementation behind every transport. */
let serve: (request: unknown, context?: Pick<CallContext, 'deadlineMs' | 'traceId'>) => Observable<unknown>;
let running = 0;
const hang = (): Observable<never> =>
  new Observable(() => {
    running++;
    return () => running--;
  });
beforeEach(() => void (running = 0));

@Controller()
class ProbeController {
  @MessagePattern('probe.ask')
  ask(@Payload() request: unknown, @Ctx() context: unknown): Observable<unknown> {
    return serve(request, context instanceof WireContext ? context.call : undefined);
  }

  @MessagePattern('probe.listen')
  listen(): Observable<number> {
    return of(1, 2, 3);
  }
}

@Module({ controllers: [ProbeController] })
class ProbeModule {}

interface Host {
  readonly transport: Transport;
  readonly stop: () => unknown;
}

async function nestApplication(options: object) {
  const app = await NestFactory.createMicroservice(ProbeModule, { ...options, logger: false });
  app.useGlobalFilters(new ServiceExceptionFilter());
  await app.listen();
  return app;
}

async function nestOnWire(options: Partial<ServiceTransportOptions> = {}) {
  const strategy = new ServiceTransport({ clusterId: 'cluster-1', name: 'probe-1', port: 0, drainGraceMs: 0, ...options });
  const app = await nestApplication({ strategy });
  const address = { host: '127.0.0.1', port: strategy.port! };
  return { address, transport: overWire(address), stop: () => app.close() };
}

const HOSTS = {
  async 'in this process'(): Promise<Host> {
    const ask: Probe['ask'] = (request, context) => serve(request, context).pipe(withDeadline(systemClock, context.deadlineMs));
    return { transport: { transport: 'none', connect: () => ({ service: { ask } as never, close: () => {} }) }, stop: () => {} };
  },
  async 'over the wire to serveService'(): Promise<Host> {
    const server = new WireServer({ ...gatewayEnvironment().wire, report: () => {} });
    serveService(declaration, { ask: (request, context) => serve(request, context) }, server, systemClock);
    const port = await firstValueFrom(server.listen({ host: '127.0.0.1', port: 0 }));
    return { transport: overWire(`127.0.0.1:${port}`), stop: () => server.close() };
  },
  'over the wire to Nest': (): Promise<Host> => nestOnWire(),
  async 'through a WireClientProxy'(): Promise<Host> {
    const { address, stop } = await nestOnWire();
    const proxy = new WireClientProxy({ ...gatewayEnvironment().wire, address, defaultContext: contextFor });
    return { transport: overClientProxy(proxy), stop: () => stop().then(() => proxy.close()) };
  },
  async 'through a TCP ClientProxy'(): Promise<Host> {
    const app = await nestApplication({ transport: NestTransport.TCP, options: { host: '127.0.0.1', port: 0 } });
    const proxy = new ClientTCP({ host: '127.0.0.1', port: (app.unwrap<Server>().address() as AddressInfo).port });
    return { transport: overClientProxy(proxy), stop: () => (proxy.close(), app.close()) };
  },
  async 'over HTTP'(): Promise<Host> {
    const { url, close } = await loopbackHttp(({ headers }, response, body) => {
      const deadlineMs = systemClock.monotonicMs() + Number(headers['deadline-ms']);
      const call = serve(JSON.parse(body), { deadlineMs, traceId: String(headers['x-request-id']) }).subscribe({
        next: (reply) => response.end(JSON.stringify(reply)),
        error: (error: TriptychError) => response.writeHead(error.code === 'ITEM_NOT_FOUND' ? 404 : 500).end(error.message),
      });
      response.on('close', () => call.unsubscribe());
    });
    return { transport: overHttp(url), stop: close };
  },
};
type Way = keyof typeof HOSTS;

const errorOf = (call$: Observable<unknown>): Promise<any> =>
  lastValueFrom(call$).then(
    () => expect.unreachable('the call succeeded'),
    (error: unknown) => error,
  );
const shownToDevices = ({ message, details }: TriptychError): string => JSON.stringify([message, details]);
const SOON = { interval: 2, timeout: 4_000 };

describe.each(Object.keys(HOSTS) as Way[])('a service called %s', (way) => {
  const isRemote = way !== 'in this process';
  const carriesContext = way !== 'through a TCP ClientProxy';
  const isNest = /Nest|Proxy/.test(way);
  let host: Host;
  let connection: Connection<Probe>;
  const ask = (request: unknown = {}, timeoutMs?: number) => connection.service.ask(request, contextFor(timeoutMs));
  beforeAll(async () => {
    host = await HOSTS[way]();
    connection = host.transport.connect(declaration, gatewayEnvironment());
  });
  afterAll(async () => {
    await connection.close();
    await host.stop();
  });

  it('makes one call with one reply for each subscription', async () => {
    let calls = 0;
    serve = (request) => defer(() => of({ request, call: ++calls }));
    const request = { text: 'é', none: null, list: [1, { deep: true }] };
    const call$ = ask(request).pipe(toArray());
    expect([await lastValueFrom(call$), await lastValueFrom(call$)]).toEqual([[{ request, call: 1 }], [{ request, call: 2 }]]);
  });

  it.each([undefined, null, 0, [], { reply: 'looks like an envelope' }])('returns the reply %j', async (reply) => {
    serve = () => of(reply);
    expect(await lastValueFrom(ask())).toEqual(reply);
  });

  it("reports a caller's mistake, which neither opens a circuit nor gets a fallback", async () => {
    serve = () => throwError(() => new TriptychError('ITEM_NOT_FOUND', 'no such film'));
    const error = await errorOf(ask());
    expect([error.code, isUnavailable(error)]).toEqual(['ITEM_NOT_FOUND', false]);
  });

  it.runIf(isNest).each([
    [new NotFoundException(), 'ITEM_NOT_FOUND'],
    [new RpcException({ status: 400, message: 'bad' }), 'REQUEST_INVALID'],
    [new RpcException({ statusCode: 403 }), 'ACCESS_DENIED'],
    [new RpcException({ status: 503 }), 'SERVICE_FAILED'],
    [new RpcException('text'), 'SERVICE_FAILED'],
  ])('classifies a Nest exception by its status (%#)', async (exception, code) => {
    serve = () => {
      throw exception;
    };
    expect((await errorOf(ask())).code).toBe(code);
  });

  it('reports a failure, which counts against the circuit', async () => {
    serve = () => throwError(() => new Error('secret'));
    const error = await errorOf(ask());
    expect(isTransient(error)).toBe(true);
    if (isRemote) expect([error.applied, shownToDevices(error)]).toEqual(['unknown', expect.not.stringContaining('secret')]);
  });

  it.runIf(carriesContext)('receives the remaining time and the trace id', async () => {
    serve = (_, context) => of({ leftMs: context!.deadlineMs - systemClock.monotonicMs(), traceId: context!.traceId });
    const leftMs = expect.toSatisfy((ms: number) => ms > 50_000 && ms <= 60_001);
    expect(await lastValueFrom(ask({}, 60_000))).toEqual({ leftMs, traceId: 'trace-1' });
  });

  it.runIf(carriesContext)('is cancelled when the caller leaves', async () => {
    serve = hang;
    const caller = ask().subscribe();
    await expect.poll(() => running, SOON).toBe(1);
    caller.unsubscribe();
    await expect.poll(() => running, SOON).toBe(0);
  });

  it('fails at the deadline, with an unknown outcome', async () => {
    serve = () => new Observable();
    expect(await errorOf(ask({}, 20))).toMatchObject({ code: expect.stringContaining('DEADLINE'), applied: 'unknown' });
  });

  it.runIf(isNest)('streams values, and is unavailable for a method without a handler', async () => {
    const more = defineService<Record<'listen' | 'absent', Probe['ask']>>('probe', { listen: 'stream', absent: 'write' });
    const other = host.transport.connect(more, gatewayEnvironment());
    onTestFinished(() => other.close());
    expect(await lastValueFrom(other.service.listen({}, contextFor()).pipe(toArray()))).toEqual([1, 2, 3]);
    const error = await errorOf(other.service.absent({}, contextFor()));
    expect([error.applied, isTransient(error), error.message]).toEqual([
      'no',
      true,
      expect.stringContaining('no handler for absent'),
    ]);
  });

  it.runIf(isRemote)('reports that a stopped host received nothing, without revealing its address', async () => {
    const stopped = await HOSTS[way]();
    await stopped.stop();
    const other = stopped.transport.connect(declaration, gatewayEnvironment());
    onTestFinished(() => other.close());
    const error = await errorOf(other.service.ask({}, contextFor()));
    expect([error.applied, isTransient(error), shownToDevices(error)]).toEqual([
      'no',
      true,
      expect.not.stringContaining('127.0'),
    ]);
  });
});

describe('a Nest microservice on ServiceTransport', () => {
  const certificates = new TestCertificates();
  beforeEach(() => void (serve = () => of('reply')));

  it('can be called with remoteService, as released gateways do', async () => {
    const { address, stop } = await nestOnWire();
    const client = new WireClient({ ...gatewayEnvironment().wire, address });
    onTestFinished(() => (client.close(), stop()));
    expect(await lastValueFrom(remoteService(declaration, client).ask({}, contextFor()))).toBe('reply');
  });

  it('accepts only callers with a certificate if TLS is required', async () => {
    certificates.make({ processes: [{ role: 'service', name: 'probe-1' }] });
    const { transport, stop } = await nestOnWire({
      tls: { mode: 'required', directory: `${certificates.directory}/service/probe-1` },
    });
    const networks = [tlsNetwork({ mode: 'required', directory: certificates.of(GATEWAY), clock: systemClock }), tcpNetwork()];
    const [secure, plain] = networks.map((network) => transport.connect(declaration, gatewayEnvironment(network)));
    onTestFinished(() => Promise.all([secure!.close(), plain!.close()]).then(stop));
    expect(await lastValueFrom(secure!.service.ask({}, contextFor()))).toBe('reply');
    expect((await errorOf(plain!.service.ask({}, contextFor()))).code).toBe('WIRE_HANDSHAKE_REFUSED');
  });
});
