/** A complete gateway over an in-memory store in virtual time. Opens a socket only if a test asks for it. */
import type { AddressInfo } from 'node:net';
import { pino } from 'pino';
import { of } from 'rxjs';
import { zoneId } from '@app/contracts';
import { countingSessionMemory, MemoryListStore } from '@app/list-store/testing';
import type { GenreOf } from '@app/services';
import { LiveSettings } from '@app/settings';
import { SeededRandom, SimClock } from '@app/time';
import { createGateway, type Gateway } from '../app.module.js';
import type { Endpoint } from '../endpoints/endpoint.js';
import type { GatewayPorts } from '../gateway-ports.js';
import { allowEverything } from '../access/policy.js';
import { storedServices } from '../services/stored-services.js';

export const SECRETS = [{ id: 'k1', key: Buffer.from('a cluster secret of 32 bytes ...') }];

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly text: string;
  readonly body: any;
}

export interface TestGateway extends Gateway {
  readonly ports: GatewayPorts;
  readonly clock: SimClock;
  readonly store: MemoryListStore;
  /** The parsed log lines. */
  readonly logged: Record<string, any>[];
  ask(method: string, url: string, options?: AskOptions): Promise<Reply>;
  /** Listens on a loopback port and returns the URL. */
  listen(): Promise<string>;
  close(): Promise<void>;
}

export interface AskOptions {
  /** Sent as JSON, or unchanged if it is a string or a Buffer. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface TestGatewayOptions extends Partial<GatewayPorts> {
  /** Default: a new, empty store. */
  readonly store?: MemoryListStore;
  /** Genre of added films. Default: none, so an add is a single call to the store. */
  readonly genreOf?: GenreOf;
  /** Default: the built-in endpoints. */
  readonly endpoints?: readonly Endpoint[];
}

export async function testGateway({
  genreOf = () => of(null),
  endpoints,
  store: shared,
  ...over
}: TestGatewayOptions = {}): Promise<TestGateway> {
  const clock = over.clock instanceof SimClock ? over.clock : new SimClock();
  const store = shared ?? new MemoryListStore(clock);
  const logged: Record<string, any>[] = [];
  const ports: GatewayPorts = {
    gatewayId: 'gateway-a',
    release: '0.1.0-5f1c09a',
    zone: zoneId('zone-a'),
    services: storedServices(store, over.zone ?? zoneId('zone-a'), clock, genreOf),
    sessionMemory: countingSessionMemory,
    circuitMachine: 'own',
    obstacle: () => null,
    storeState: () => ({ epoch: 1 }),
    corsOrigins: [],
    accessPolicy: allowEverything,
    secrets: SECRETS,
    clock,
    random: new SeededRandom(1),
    log: pino({ level: 'info' }, { write: (line) => void logged.push(JSON.parse(line)) }),
    settings: new LiveSettings(),
    keepAliveMs: 72_000,
    ...over,
  };
  const gateway = await createGateway(ports, undefined, undefined, endpoints);
  return {
    ...gateway,
    ports,
    clock,
    store,
    logged,
    async listen() {
      await gateway.app.listen(0, '127.0.0.1');
      return `http://127.0.0.1:${(gateway.app.getHttpServer().address() as AddressInfo).port}`;
    },
    close: () => gateway.app.close(),
    async ask(method, url, { body, headers = {} } = {}) {
      const payload =
        body === undefined ? {} : { payload: typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body) };
      const type = body === undefined ? {} : { 'content-type': 'application/json' };
      const reply = await gateway.app.inject({ method: method as 'GET', url, headers: { ...type, ...headers }, ...payload });
      const json = reply.body !== '' && /json/.test(String(reply.headers['content-type']));
      return {
        status: reply.statusCode,
        headers: reply.headers as Reply['headers'],
        text: reply.body,
        body: json ? JSON.parse(reply.body) : undefined,
      };
    },
  };
}

/** Sends a GET and advances virtual time until it completes, because lookups wait for a batching window. */
export async function askOverTime({ ask, clock }: Pick<TestGateway, 'ask' | 'clock'>, url: string): Promise<Reply> {
  let isDone = false;
  const reply = ask('GET', url).finally(() => (isDone = true));
  while (!isDone) {
    clock.advance(1);
    await new Promise(setImmediate);
  }
  return reply;
}
