/** A complete gateway over an in-memory store in virtual time. Opens a socket only if a test asks for it. */
import type { AddressInfo } from 'node:net';
import type { ModuleMetadata } from '@nestjs/common';
import type { NestFastifyApplication } from '@nestjs/platform-fastify';
import { Test } from '@nestjs/testing';
import { type Logger, pino } from 'pino';
import type { ZonedCache } from '@app/cache';
import { CLUSTER_AGENT, type ClusterAgent } from '@app/cluster-agent';
import { NEVER, of } from 'rxjs';
import { type AccessPolicy, type Tracing, type TriptychError, zoneId } from '@app/contracts';
import type { SealSecret, SessionMemory } from '@app/list-store';
import { countingSessionMemory, MemoryListStore } from '@app/list-store/testing';
import { guardedStore } from '@app/privacy';
import type { GenreOf, Services } from '@app/films/services';
import { LiveSettings } from '@app/settings';
import { type Clock, SeededRandom, SimClock } from '@app/time';
import { AccessControl } from '@app/nest/access/access-control';
import type { Authenticator } from '@app/nest/access/caller';
import { allowEverything } from '@app/nest/access/policy';
import { RequestCounters } from '@app/nest/admin/request-counters';
import { GATEWAY_ACCESS, LOGGER, SECRETS } from '@app/nest/configuration/gateway-options';
import type { Endpoint } from '../endpoint-api/endpoint.js';
import { EndpointsModule } from '../endpoint-api/endpoints.module.js';
import { Admission, type GatewayAdmissionPolicy } from '@app/nest/http/admission';
import { Drain } from '@app/nest/http/drain';
import { storedServices } from '../services/stored-services.js';
import { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, RANDOM, TRACING } from '@app/nest/tokens';
import { inMemory, memoryConnection, start, TEST_SECRETS } from './create-test-gateway.js';
import { GatewayModule } from '../gateway.module.js';
import { HomeModule } from '../home/home.module.js';

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly text: string;
  readonly body: any;
}

export interface TestGateway {
  readonly app: NestFastifyApplication;
  readonly drain: Drain;
  readonly counters: RequestCounters;
  readonly admission: Admission;
  /** The implementations of the built-in services. */
  readonly services: Services;
  readonly clock: SimClock;
  readonly store: MemoryListStore;
  /** The parsed log lines about rejected requests. */
  readonly rejections: Record<string, any>[];
  /** The other log lines. */
  readonly logged: Record<string, any>[];
  readonly ask: (method: string, url: string, options?: AskOptions) => Promise<Reply>;
  /** Listens on a loopback port and returns the URL. */
  listen(): Promise<string>;
  close(): Promise<void>;
}

export interface AskOptions {
  /** Sent as JSON, or unchanged if it is a string or a Buffer. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Values that replace the gateway's providers. */
export interface TestGatewayOptions extends Pick<ModuleMetadata, 'imports' | 'controllers' | 'providers'> {
  /** Default: a new, empty store. */
  readonly store?: MemoryListStore;
  /** Whether the gateway watches for partitions, as it does with a real store. This adds a timer while it has connections. */
  readonly watchesPartitions?: boolean;
  /** Genre of added films. Default: none, so an add is a single call to the store. */
  readonly genreOf?: GenreOf;
  /** Default: the built-in endpoints. */
  readonly endpoints?: readonly Endpoint[];
  readonly services?: Services;
  /** Replaces only these services. The gateway creates the others itself, and `TestGateway.services` is then not in use. */
  readonly replacements?: Partial<Services>;
  readonly cache?: ZonedCache;
  readonly obstacle?: () => TriptychError | null;
  readonly authenticator?: Authenticator;
  readonly accessPolicy?: AccessPolicy;
  readonly admission?: GatewayAdmissionPolicy;
  readonly drain?: Drain;
  /**
   * By default, circuits use opossum and stay open for their `openMs` (usually one second) in real time. Pass 'own' if a circuit
   * must stay open or recover in virtual time.
   */
  readonly circuitMachine?: 'own';
  readonly settings?: Pick<LiveSettings, 'current' | 'version'>;
  readonly secrets?: readonly SealSecret[];
  readonly sessionMemory?: SessionMemory;
  readonly agent?: Pick<ClusterAgent, 'state'>;
  readonly tracing?: Tracing;
  readonly clock?: Clock;
  readonly log?: Logger;
  readonly environment?: Readonly<Record<string, string>>;
}

export async function testGateway(options: TestGatewayOptions = {}): Promise<TestGateway> {
  const { genreOf = () => of(null), obstacle = () => null, settings = new LiveSettings(), authenticator, environment } = options;
  const { imports = [], controllers = [], providers = [], sessionMemory = countingSessionMemory } = options;
  const clock = options.clock instanceof SimClock ? options.clock : new SimClock();
  const store = options.store ?? new MemoryListStore(clock);
  const guarded = guardedStore({ store }, options.clock ?? clock);
  const services =
    options.services ?? storedServices(guarded, zoneId(environment?.['TRIPTYCH_ZONE'] ?? 'zone-a'), clock, genreOf);
  const logged: Record<string, any>[] = [];
  const rejections: typeof logged = [];
  const write = (line: string): void => void (line.includes('"request rejected"') ? rejections : logged).push(JSON.parse(line));
  const time = { clock: options.clock ?? clock, random: new SeededRandom(1) };
  const [drain, admission] = [options.drain ?? new Drain(time.clock), new Admission({ ...time, settings }, options.admission)];
  const values = [
    [CLOCK, time.clock],
    [RANDOM, time.random],
    [LOGGER, options.log ?? pino({ level: 'info' }, { write })],
    [TRACING, options.tracing ?? null],
    [ACCESS_POLICY, options.accessPolicy ?? allowEverything],
    ...(options.circuitMachine ? [[CIRCUIT_MACHINE, options.circuitMachine]] : []),
    [AccessControl, { authenticator, unavailableReason: () => null }],
    [LiveSettings, 'versions$' in settings ? settings : Object.assign(settings, { versions$: NEVER })],
    [Admission, admission],
    [Drain, drain],
    [CLUSTER_AGENT.gateway, options.agent ?? null],
    [GATEWAY_ACCESS, { auth: null }],
    [SECRETS, options.secrets ?? TEST_SECRETS],
  ];
  const builder = Test.createTestingModule({
    imports: [GatewayModule.forRoot({ environment: {} }), ...imports],
    controllers,
    providers,
  });
  for (const [token, value] of values) builder.overrideProvider(token).useValue(value);
  if (options.endpoints !== undefined)
    builder.overrideModule(HomeModule).useModule(EndpointsModule.forFeature(...options.endpoints));
  const app = await start(
    inMemory(
      builder,
      memoryConnection({
        cache: options.cache,
        isInMemory: options.watchesPartitions !== true,
        store: guarded,
        replacements: options.replacements ?? services,
        obstacle,
        sessionMemory,
      }),
      environment,
    ),
  );
  return {
    ...{ app, drain, admission, services, clock, store, logged, rejections },
    counters: app.get(RequestCounters),
    async listen() {
      await app.listen(0, '127.0.0.1');
      return `http://127.0.0.1:${(app.getHttpServer().address() as AddressInfo).port}`;
    },
    close() {
      // The drain runs in virtual time, and would wait forever for an open connection.
      app.getHttpServer().closeAllConnections();
      return app.close();
    },
    async ask(method, url, { body, headers = {} } = {}) {
      const payload =
        body === undefined ? {} : { payload: typeof body === 'string' || Buffer.isBuffer(body) ? body : JSON.stringify(body) };
      const type = body === undefined ? {} : { 'content-type': 'application/json' };
      const reply = await app.inject({ method: method as 'GET', url, headers: { ...type, ...headers }, ...payload });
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
export async function askOverTime(
  { ask, clock }: Pick<TestGateway, 'ask' | 'clock'>,
  url: string,
  options?: AskOptions,
): Promise<Reply> {
  let isDone = false;
  const reply = ask('GET', url, options).finally(() => (isDone = true));
  while (!isDone) {
    clock.advance(1);
    await new Promise(setImmediate);
  }
  return reply;
}
