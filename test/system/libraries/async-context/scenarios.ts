/** Several tenants use each shared mechanism at once, and the code of each notes the tenant that its async context names. */
import 'reflect-metadata';
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { context as otel, createContextKey } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import { ClsServiceManager } from 'nestjs-cls';
import { catchError, defer, finalize, from, lastValueFrom, map, NEVER, Observable, of, take, tap, throwError, timer } from 'rxjs';
import { z } from 'zod';
import { simCaches } from '@app/cache/testing';
import * as circuit from '@app/circuit';
import { CircuitModule, Protect, type ProtectOptions } from '@app/circuit/nest';
import {
  AS_SERVICE,
  defineService,
  overClientProxy,
  overHttp,
  overWire,
  read,
  serveService,
  ServiceRegistry,
} from '@app/services';
import { Activity, SimClock, systemClock, systemRandom } from '@app/time';
import { tcpNetwork, WireClient, WireServer } from '@app/wire';
import { loopbackHttp } from '../../../../libs/services/src/testing/loopback-http.js';
import { contextFor, gatewayEnvironment } from '../../../../libs/services/src/testing/transport-environment.js';

export const TENANTS = ['ann', 'bob', 'cy'];
const NOBODY = 'nobody';

const plain = new AsyncLocalStorage<string>();
const cls = ClsServiceManager.getClsService<{ tenant: string }>();
const TENANT = createContextKey('tenant');
const manager = new AsyncLocalStorageContextManager().enable();

export function asTenant<T>(tenant: string, task: () => T): T {
  return plain.run(tenant, () => cls.runWith({ tenant }, () => manager.with(otel.active().setValue(TENANT, tenant), task)));
}

/** Returns the current tenant according to AsyncLocalStorage, nestjs-cls and OpenTelemetry. It is one name if they agree. */
export function currentTenant(): string {
  const names = [plain.getStore(), cls.isActive() ? cls.get('tenant') : undefined, manager.active().getValue(TENANT)];
  return [...new Set(names.map((name) => (name as string | undefined) ?? NOBODY))].join('/');
}

export class Notes {
  readonly #places = new Set<string>();
  readonly #faults = new Set<string>();

  /** Notes that the code at `place` is running, and whether it runs as `tenant`. */
  at(place: string, tenant = NOBODY): void {
    this.#places.add(place);
    if (currentTenant() !== tenant) this.#faults.add(`${place} of ${tenant} ran as ${currentTenant()}`);
  }

  /** Makes one concurrent call as each tenant, and checks the context of its result. */
  async eachTenant(call: (tenant: string) => Observable<unknown>): Promise<void> {
    const results = TENANTS.map((tenant) => {
      const noted = tap({ next: () => this.at('value', tenant), error: () => this.at('error', tenant) });
      const ignored = catchError(() => of(null));
      return asTenant(tenant, () => lastValueFrom(call(tenant).pipe(noted, ignored), { defaultValue: null }));
    });
    await Promise.all(results);
  }

  /** The places that ran, and those that ran in a wrong context. */
  report(): { places: string; faults: string[] } {
    return { places: [...this.#places].sort().join(', '), faults: [...this.#faults] };
  }
}

const stranger = asTenant('stranger', () => new AsyncResource('shared-socket'));

/** Notifies in the context of whoever opened the connection, as a database driver with callbacks does. */
function overSharedSocket<T>(source$: Observable<T>): Observable<T> {
  return new Observable((subscriber) => stranger.runInAsyncScope(() => timer(1).subscribe(() => source$.subscribe(subscriber))));
}

const down$ = throwError(() => new Error('down'));
const PATIENT_MS = 60_000;
const patient = { ...circuit.generalCall, timeoutMs: PATIENT_MS };

async function protectedCalls(
  notes: Notes,
  { timeoutMs = PATIENT_MS, ...options }: ProtectOptions,
  attempt: (count: number) => Observable<unknown>,
): Promise<void> {
  const attempts = new Map<string, number>();
  @Injectable()
  class Billing {
    @Protect('billing', { ...options, idempotent: true, fallback: (_, tenant: string) => notes.at('fallback', tenant) })
    find(tenant: string): Observable<unknown> {
      const count = (attempts.get(tenant) ?? 0) + 1;
      attempts.set(tenant, count);
      notes.at(`attempt ${count}`, tenant);
      return attempt(count).pipe(finalize(() => notes.at('teardown', tenant)));
    }
  }
  const imports = [CircuitModule.forRoot({ policies: { billing: { ...patient, timeoutMs } } })];
  const app = await Test.createTestingModule({ imports, providers: [Billing] }).compile();
  await notes.eachTenant((tenant) => app.get(Billing).find(tenant));
  await app.close();
}

function registry(overrides: object = {}): ServiceRegistry {
  const services = { offers: { timeoutMs: PATIENT_MS } };
  return new ServiceRegistry({
    ...gatewayEnvironment(),
    name: 'gateway-a',
    makeCircuit: circuit.opossumCircuit,
    requireAccess: () => {},
    log: { error: () => {} },
    tracing: null,
    settings: { current: { requestTimeoutMs: PATIENT_MS, pageTime: 1, services } },
    ...overrides,
  });
}

const one = { request: z.object({ tenant: z.string() }), reply: z.string() };
const many = { request: z.object({ keys: z.array(z.string()) }), reply: z.object({ values: z.array(z.string()) }) };
const batch = { keys: 'keys', values: 'values' } as const;
const offers = defineService('offers', { find: read(one) });

/** The second round uses the connection that one tenant opened in the first. */
async function remoteCalls(notes: Notes, transport: object): Promise<void> {
  const services = registry();
  const client = asTenant('stranger', () => services.register(offers, transport));
  for (let round = 0; round < 2; round++) await notes.eachTenant((tenant) => client.find({ tenant }, contextFor(PATIENT_MS)));
  await Promise.all(services.close());
}

async function withWireServer(use: (port: number) => Promise<void>): Promise<void> {
  const server = new WireServer({ ...gatewayEnvironment().wire, report: () => {} });
  serveService(offers, { find: () => of('offer') } as never, server, systemClock);
  await use(await lastValueFrom(server.listen({ host: '127.0.0.1', port: 0 })));
  server.close();
}

/** Runs calls in virtual time, which advances outside the context of any tenant. */
async function overTime(clock: SimClock, calls: Promise<void>): Promise<void> {
  clock.advance(5_000);
  await calls;
}

/** For each scenario: the places that must run, and the function that runs them. */
export const SCENARIOS: Record<string, readonly [places: string, run: (notes: Notes) => Promise<void>]> = {
  'tasks of the system clock': [
    'value',
    (notes) => notes.eachTenant((tenant) => circuit.pause(systemClock, 1 + TENANTS.indexOf(tenant))),
  ],
  'the timers that callers share': [
    'error, timer of Node, timer of a circuit',
    async (notes) => {
      const real = setTimeout;
      const noted = (task: () => void, delayMs: number) => (notes.at('timer of Node'), real(task, delayMs));
      const after = (delayMs: number, task: () => void) => (notes.at('timer of a circuit'), systemClock.after(delayMs, task));
      const billing = circuit.ownCircuit('billing', { ...patient, timeoutMs: 1 }, { ...systemClock, after });
      globalThis.setTimeout = noted as never;
      asTenant('ann', () => systemClock.after(0, () => {}));
      const calls = notes.eachTenant(() => billing.protect(NEVER));
      globalThis.setTimeout = real;
      await calls;
    },
  ],
  'polls that a request wakes': [
    'poll',
    async (notes) => {
      const clock = new SimClock();
      const activity = new Activity(clock);
      activity.start();
      clock.advance(60_000);
      activity.poll(100, 60_000, () => notes.at('poll'));
      asTenant('ann', () => activity.note());
      clock.advance(100);
    },
  ],
  '@Protect after a timeout': [
    'attempt 1, fallback, teardown, value',
    (notes) => protectedCalls(notes, { timeoutMs: 5 }, () => NEVER),
  ],
  '@Protect with retries': [
    'attempt 1, attempt 2, attempt 3, fallback, teardown, value',
    (notes) => protectedCalls(notes, { retry: { backoffMs: 2 } }, () => overSharedSocket(down$)),
  ],
  '@Protect with a hedge': [
    'attempt 1, attempt 2, teardown, value',
    (notes) => protectedCalls(notes, { hedge: { delayMs: 2 } }, (count) => (count === 1 ? NEVER : overSharedSocket(of(1)))),
  ],
  '@Protect with a bulkhead': [
    'attempt 1, teardown, value',
    (notes) => protectedCalls(notes, { bulkhead: { capacity: 1, queueWaitMs: PATIENT_MS } }, () => overSharedSocket(of(1))),
  ],
  '@Protect after a wait for a bulkhead': [
    'attempt 1, fallback, teardown, value',
    (notes) => protectedCalls(notes, { timeoutMs: 20, bulkhead: { capacity: 1, queueWaitMs: 2 } }, () => NEVER),
  ],
  'a call that somebody else cancels': [
    'teardown',
    async (notes) => {
      const call$ = NEVER.pipe(finalize(() => notes.at('teardown', 'ann')));
      const call = asTenant('ann', () => circuit.protect(call$, { clock: systemClock }, contextFor(PATIENT_MS)).subscribe());
      asTenant('bob', () => call.unsubscribe());
    },
  ],
  'single operators': [
    'attempt, fallback, value',
    (notes) => {
      const ports = { clock: systemClock, random: systemRandom, budget: new circuit.ExtraLoadBudget(circuit.tenPercentMore) };
      return notes.eachTenant((tenant) =>
        defer(() => (notes.at('attempt', tenant), overSharedSocket(down$))).pipe(
          circuit.withRetry({ ...circuit.briefRetry, backoffMs: 2 }, { idempotent: true, deadlineMs: Infinity }, ports),
          circuit.withFallback(() => (notes.at('fallback', tenant), overSharedSocket(of(1)))),
        ),
      );
    },
  ],
  'listeners of a circuit': [
    'error, half-open, open',
    async (notes) => {
      const billing = circuit.opossumCircuit('billing', { ...patient, volumeThreshold: 1, openMs: 1 });
      const states$ = billing.transitions$.pipe(tap(({ to }) => notes.at(to)));
      const transitions = lastValueFrom(states$.pipe(take(2)));
      await notes.eachTenant(() => billing.protect(down$));
      // The timer of opossum does not keep the process alive.
      const cancel = systemClock.after(PATIENT_MS, () => {});
      await transitions;
      cancel();
      billing.stop();
    },
  ],
  'a collapser': [
    'batch, teardown, value',
    async (notes) => {
      for (const keysMax of [2, 50]) {
        const collapser = new circuit.Collapser<string, number>({ windowMs: 1, keysMax }, systemClock, (keys) => {
          notes.at('batch');
          return overSharedSocket(from(keys.map((key) => ({ key, value: 1 })))).pipe(finalize(() => notes.at('teardown')));
        });
        await notes.eachTenant((tenant) => collapser.load(tenant, contextFor(PATIENT_MS)));
        await notes.eachTenant((tenant) => collapser.loadAll([tenant], contextFor(PATIENT_MS)));
      }
    },
  ],
  'a request cache': [
    'value',
    (notes) => {
      const cache = new circuit.RequestCache<string>();
      return notes.eachTenant(() => cache.get('key', () => timer(1)));
    },
  ],
  'an admission queue': [
    'admitted, deadline, waited',
    async (notes) => {
      const clock = new SimClock();
      const limit = { ...circuit.gatewayLimit, initial: 1, min: 1 };
      const queue = new circuit.AdmissionQueue({ ...circuit.gatewayAdmission, limit }, clock);
      const enter = (tenant: string, deadlineMs = Infinity) =>
        asTenant(tenant, () => queue.enter('read', deadlineMs, (why) => notes.at(why ?? 'admitted', tenant)));
      const first = enter('ann');
      enter('bob', 0);
      for (const tenant of ['cy', 'di', 'ed']) enter(tenant);
      asTenant('ann', () => first.leave('served'));
      clock.advance(1_000);
    },
  ],
  'a cache': [
    'accept, source, value',
    async (notes) => {
      const sim = simCaches();
      const app = sim.process('a').app<string>({ name: 'offers', ttlMs: 60_000 });
      const source = (tenant: string) => () => (notes.at('source', tenant), circuit.pause(sim.clock, 5).pipe(map(() => tenant)));
      const calls: ((tenant: string) => Observable<unknown>)[] = [
        (tenant) => app.fetch(tenant, source(tenant)),
        // The last caller is the least patient, so its timer starts the first caller's source.
        (tenant) => app.fetch('shared', source(tenant), { waitMs: tenant === 'cy' ? 0 : 1_000 }),
        (tenant) => app.set(tenant, 'offer'),
        (tenant) => app.lookUp(tenant, () => (notes.at('accept', tenant), true)),
        (tenant) => app.getBulk([tenant]),
        (tenant) => app.refill(tenant, defer(source(tenant)), (value) => value),
      ];
      for (const call of calls) await overTime(sim.clock, notes.eachTenant(call));
    },
  ],
  'cached service methods': [
    'private, public, value',
    async (notes) => {
      const sim = simCaches();
      const cache = { ttlMs: 60_000 };
      const makeCircuit = circuit.circuitMakerFor(sim.clock);
      const client = registry({ clock: sim.clock, cache: sim.process('a'), makeCircuit }).register(
        defineService('offers', { own: read({ ...one, cache }), general: read({ ...one, cache, public: true }) }),
        {
          own: ({ tenant }: { tenant: string }) => (notes.at('private', tenant), of('offer')),
          general: () => (notes.at('public'), of('offer')),
        },
      );
      for (const call of [
        (tenant: string) => client.own({ tenant }, AS_SERVICE),
        () => client.general({ tenant: 'any' }, AS_SERVICE),
      ])
        await overTime(sim.clock, notes.eachTenant(call));
    },
  ],
  'batched service methods': [
    'batch of a request, batch of several callers, value',
    async (notes) => {
      const find = ({ keys }: { keys: string[] }, context: object) => {
        if ('scope' in context) notes.at('batch of a request', keys[0]);
        else notes.at('batch of several callers');
        return overSharedSocket(of({ values: keys }));
      };
      const declaration = defineService('offers', {
        own: read({ ...many, batch }),
        general: read({ ...many, batch, public: true }),
      });
      const client = registry().register(declaration, { own: find, general: find });
      const inRequest = () => {
        const values = new Map<object, unknown>();
        const valueFor = (key: object, create: () => unknown) => values.get(key) ?? values.set(key, create()).get(key);
        return { ...contextFor(PATIENT_MS), scope: { isDirect: false, valueFor } };
      };
      await notes.eachTenant((tenant) => client.own({ keys: [tenant] }, inRequest()));
      await notes.eachTenant((tenant) => client.general({ keys: [tenant] }, inRequest()));
      await notes.eachTenant((tenant) => client.own({ keys: [tenant] }, AS_SERVICE));
    },
  ],
  'the fallback of a service': [
    'fallback, value',
    (notes) => {
      const fallback = ({ tenant }: { tenant: string }) => (notes.at('fallback', tenant), 'none');
      const declaration = defineService('offers', { find: read({ ...one, fallback }) });
      const client = registry().register(declaration, { find: () => overSharedSocket(down$) });
      return notes.eachTenant((tenant) => client.find({ tenant }, AS_SERVICE));
    },
  ],
  overWire: ['value', (notes) => withWireServer((port) => remoteCalls(notes, overWire(`127.0.0.1:${port}`)))],
  'a wire client that a tenant connects': [
    'connection, value',
    (notes) =>
      withWireServer(async (port) => {
        const onConnection = () => notes.at('connection');
        const address = { host: '127.0.0.1', port };
        const client = new WireClient({ ...gatewayEnvironment(tcpNetwork()).wire, address, onConnection });
        await notes.eachTenant((tenant) => client.call('offers.find', { tenant }, contextFor(PATIENT_MS)));
        client.close();
      }),
  ],
  'overHttp with a failover': [
    'headers, value',
    async (notes) => {
      const [good, bad] = await Promise.all([
        loopbackHttp((_, response) => response.end('"offer"')),
        loopbackHttp((request) => request.socket.destroy()),
      ]);
      const headers = ({ traceId }: { traceId: string }) => (notes.at('headers', traceId), {});
      const services = registry();
      const client = services.register(offers, overHttp({ a: bad.url, b: good.url }, { headers }));
      const call = (tenant: string) => client.find({ tenant }, { ...contextFor(PATIENT_MS), traceId: tenant });
      await asTenant('stranger', () => lastValueFrom(call('stranger')));
      // undici reuses a connection only in a later turn.
      await lastValueFrom(timer(1));
      await notes.eachTenant(call);
      await Promise.all([...services.close(), good.close(), bad.close()]);
    },
  ],
  overClientProxy: [
    'value',
    (notes) => remoteCalls(notes, overClientProxy({ connect: async () => {}, send: () => overSharedSocket(of('offer')) })),
  ],
};

export async function reportOf(scenario: string): Promise<ReturnType<Notes['report']>> {
  const notes = new Notes();
  await SCENARIOS[scenario]![1](notes);
  return notes.report();
}
