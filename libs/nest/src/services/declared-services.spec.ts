import { NotFoundException } from '@nestjs/common';
import { type EndedSpan, type Principal, TriptychError } from '@app/contracts';
import { SessionToken } from '@app/list-store';
import { countingSessionMemory } from '@app/list-store/testing';
import { favoritesDeclaration, favoritesRow, filmsDeclaration } from '@app/films/services';
import {
  AS_SERVICE,
  type Client,
  clientOf,
  defineService,
  type Implementation,
  isProvidedService,
  optional,
  provideService,
  read,
  type ScopedContext,
  stream,
  write,
} from '@app/services';
import { aFilm } from '@app/films/testing';
import { DEFAULT_SETTINGS, type Settings } from '@app/settings';
import type { Served } from '@app/circuit';
import { concat, firstValueFrom, forkJoin, map, NEVER, type Observable, of, startWith, toArray } from 'rxjs';
import { beforeEach, describe, expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { FakeServices } from '../../../../apps/gateway/src/testing/fake-clients.js';
import { requestServices, serviceLayerOver } from '../../../../apps/gateway/src/testing/request-services.js';
import { servicesFor } from '../../../../apps/gateway/src/endpoint-api/bound-services.js';
import { ServiceLayer } from '../../../../apps/gateway/src/services/service-layer.js';
import { ProtectedServices } from './protected-services.js';
import { ownLists } from '../access/policy.js';
import { RequestContext } from '../request/request-context.js';
import { RequestScope, type RequestScopeOptions } from '../request/request-scope.js';

const Film = z.object({ film: z.string().min(1) });
const Films = z.object({ films: z.array(z.string()) });
const scores = { request: Films.extend({ model: z.string().default('v1') }), reply: z.object({ found: z.array(z.number()) }) };
const declaration = defineService('recs', {
  plain: read({ request: Film, reply: Films }),
  similar: read({ request: Film, reply: Films, fallback: ({ film }) => ({ films: [`instead-of-${film}`] }) }),
  mine: read({ request: Film, reply: Films, fallback: 'last' }),
  trending: read({ request: Film, reply: Films, fallback: 'last', public: true }),
  scores: read({ ...scores, batch: { keys: 'films', values: 'found' } }),
  publicScores: read({ ...scores, batch: { keys: 'films', values: 'found' }, public: true }),
  report: write({ request: Film, reply: z.object({}) }),
  dates: stream({ request: Film, reply: z.iso.date().transform((text) => new Date(text)) }),
});

const ANN: Principal = { kind: 'device', name: 'ann' };
const BOB: Principal = { kind: 'device', name: 'bob' };
const HEAT = { film: 'heat' };

let fakes: FakeServices;
let layer: ServiceLayer;
let recs: Client<typeof declaration>;
let favorites: Client<typeof favoritesDeclaration>;
let settings: { current: Settings };
let logged: object[];
let spans: EndedSpan[];
/** The contexts that the implementation received. */
let contexts: ScopedContext[];

const films = ({ film }: { film: string }, context: ScopedContext) => (contexts.push(context), { films: [`like-${film}`] });
const lengths = (request: { films: string[] }, context: ScopedContext) => (
  contexts.push(context),
  { found: request.films.map((film) => film.length) }
);

beforeEach(() => {
  [logged, spans, contexts] = [[], [], []];
  settings = { current: DEFAULT_SETTINGS };
  fakes = new FakeServices().catalog(aFilm('heat'));
  const reads = { plain: films, similar: films, mine: films, trending: films, scores: lengths, publicScores: lengths };
  fakes.host(declaration, { ...reads, report: () => ({}), dates: () => of('1995-12-15', '1996-02-02') });
  const { ports } = serviceLayerOver(fakes, ownLists, {
    error: (fields) => logged.push(fields),
    info: (fields) => logged.push(fields),
  });
  const tracing = { begin: () => ({ id: 'child', end: (span: EndedSpan) => void spans.push(span) }), stop: async () => {} };
  layer = new ServiceLayer(new ProtectedServices({ ...ports, settings, tracing }), { services: fakes.services });
  recs = layer.registry.register(declaration, fakes.implementation(declaration));
  favorites = layer.registry.client(favoritesDeclaration);
});

function request(principal = ANN, options: Partial<RequestScopeOptions> = {}, span?: string): RequestContext {
  const scope = new RequestScope({
    levels: {},
    session: SessionToken.begin(countingSessionMemory),
    settings: DEFAULT_SETTINGS,
    ...options,
  });
  const { deadlineMs, traceId, priority } = fakes.context();
  return new RequestContext({ deadlineMs, traceId, priority, principal, span }, scope, fakes.clock.monotonicMs());
}
const run = <T>(call$: Observable<T>) => fakes.outcome(call$);
const circuitOf = (name: string) => layer.registry.statistics().circuits.find(({ circuit }) => circuit === name)!;
const override = (services: Settings['services']): void => void (settings.current = { ...DEFAULT_SETTINGS, services });
const repeat = (count: number, call: () => Observable<unknown>) => Array.from({ length: count }, () => run(call()));

describe('a declaration', () => {
  it('gives callers the input of a request and the output of a reply, and an implementation the reverse', () => {
    expectTypeOf(recs.scores).parameter(0).toEqualTypeOf<{ films: string[]; model?: string | undefined }>();
    expectTypeOf(recs.plain).returns.toEqualTypeOf<Observable<{ films: string[] }>>();
    expectTypeOf(recs.similar).returns.toEqualTypeOf<Observable<Served<{ films: string[] }>>>();
    expectTypeOf(recs.dates).returns.toEqualTypeOf<Observable<Date>>();
    expectTypeOf<Implementation<typeof declaration>['scores']>().parameter(0).toEqualTypeOf<{ films: string[]; model: string }>();
    expectTypeOf<Implementation<typeof declaration>['dates']>().returns.toEqualTypeOf<Observable<string> | PromiseLike<string>>();
    expect(run(recs.dates(HEAT, AS_SERVICE).pipe(toArray())).value).toEqual([new Date('1995-12-15'), new Date('1996-02-02')]);
  });

  it('lists the kind of each method, as released programs expect', () => {
    expect(filmsDeclaration.methods).toEqual({ lookup: 'read', page: 'read', topRated: 'read' });
  });

  it('can be paired with an implementation that returns a Promise', async () => {
    const trailers = defineService('trailers', { find: read({ request: Film, reply: z.string() }) });
    const provided = provideService(trailers, { find: async ({ film }) => `${film}.mp4` });
    expect([provided, trailers, null].map(isProvidedService)).toEqual([true, false, false]);
    layer.registry.register(provided.declaration, provided.implementation);
    expect(await firstValueFrom(layer.registry.client({ ...trailers }).find(HEAT, AS_SERVICE))).toBe('heat.mp4');
  });

  it('is rejected if the implementation lacks a method', () => {
    expect(() => layer.registry.register({ ...declaration, name: 'other' }, {})).toThrow(
      'the service other lacks the method plain',
    );
  });
});

describe('validation', () => {
  it('rejects an invalid request without a call or a fallback', () => {
    expect(run(recs.similar({ film: '' }, request())).error).toMatchObject({
      code: 'REQUEST_INVALID',
      message: expect.stringContaining('the request to recs.similar is invalid: film: '),
    });
    expect(fakes.calls('recs').made).toBe(0);
  });

  it.each([{ films: 3 }, of()])('counts an invalid reply as a failure, which the fallback covers: %#', (reply) => {
    fakes.host(declaration, { similar: () => reply as never });
    expect(run(recs.similar(HEAT, request())).value).toMatchObject({ degraded: true, cause: { code: 'SERVICE_REPLY_INVALID' } });
    expect(circuitOf('recs').totals).toMatchObject({ success: 0, failure: 3 });
    expect(logged).toHaveLength(1);
  });

  it('rejects a batch reply with too few values', () => {
    fakes.host(declaration, { scores: () => ({ found: [1] }) });
    expect(run(recs.scores({ films: ['a', 'b'] }, request())).error?.code).toBe('SERVICE_REPLY_INVALID');
  });
});

describe('a failing service', () => {
  it('times out before a page does, opens its circuit, and recovers', () => {
    fakes.hanging('recs');
    const outcomes = repeat(11, () => recs.similar(HEAT, request()));
    expect(outcomes.map(({ tookMs }) => tookMs)).toEqual([...Array<number>(10).fill(200), 0]);
    expect(outcomes[10]!.value).toMatchObject({ value: { films: ['instead-of-heat'] }, cause: { code: 'CIRCUIT_OPEN' } });
    expect(fakes.calls('recs').inFlight).toBe(0);
    expect(layer.registry.statistics().services.at(-1)).toMatchObject({ service: 'recs', transport: 'local', fallbacks: 11 });
    fakes.healed().clock.advance(1_000);
    expect(run(recs.similar(HEAT, request())).value).toEqual({ value: { films: ['like-heat'] }, degraded: false });
  });

  it('gets a second attempt at a slow read', () => {
    fakes.hanging('recs').clock.after(1, () => fakes.healed());
    expect(run(recs.plain(HEAT, request()))).toEqual({ value: { films: ['like-heat'] }, tookMs: 100 });
  });

  it('gets retries of a read, but not of a write that may have taken effect', () => {
    fakes.failing('recs');
    run(recs.plain(HEAT, request()));
    run(recs.report(HEAT, request()));
    expect([fakes.calls('recs.plain').made, fakes.calls('recs.report').made]).toEqual([3, 1]);
  });

  it('makes an optional call degraded', () => {
    expect(run(recs.plain(HEAT, request()).pipe(optional(null))).value).toEqual({
      value: { films: ['like-heat'] },
      degraded: false,
    });
    fakes.failing('recs');
    expect(run(recs.plain(HEAT, request()).pipe(optional(null))).value).toMatchObject({ value: null, degraded: true });
  });

  it('is replaced by the last reply of the same principal, unless the method is public', () => {
    run(forkJoin([recs.mine(HEAT, request()), recs.trending(HEAT, request())]));
    fakes.failing('recs');
    const last = { value: { films: ['like-heat'] }, degraded: true };
    expect(run(recs.mine(HEAT, request())).value).toMatchObject(last);
    expect(run(recs.mine(HEAT, request(BOB))).error).toBeDefined();
    expect(run(recs.mine({ film: 'alien' }, request())).error).toBeDefined();
    expect(run(recs.trending(HEAT, request(BOB))).value).toMatchObject(last);
  });
});

describe('a mistake', () => {
  it.each([
    [new NotFoundException(), 0],
    [new TriptychError('ITEM_NOT_FOUND', 'no such film'), 0],
    [new TypeError('a bug'), 45],
  ])('opens no circuit and is hidden by no fallback: %s', (error, lines) => {
    fakes.failing('recs', { error });
    for (const outcome of repeat(45, () => recs.similar(HEAT, request()).pipe(optional(null)))) expect(outcome.error).toBe(error);
    expect([circuitOf('recs').state, fakes.calls('recs').made]).toEqual(['closed', 45]);
    expect(logged).toEqual(Array.from({ length: lines }, () => ({ traceId: 'test', err: error })));
  });
});

describe('reads', () => {
  it('are shared within a request until it writes', () => {
    const context = request();
    run(concat(recs.plain(HEAT, context), recs.plain(HEAT, context.by(0.5))));
    expect(fakes.calls('recs.plain').made).toBe(1);
    run(concat(recs.report(HEAT, context), recs.plain(HEAT, context), recs.plain(HEAT, request())));
    expect(fakes.calls('recs.plain').made).toBe(3);
  });

  it('do not fail at the deadline of another caller', () => {
    fakes.slow('recs', 50);
    const context = request();
    recs.plain(HEAT, context.by(0.1)).subscribe({ error: () => {} });
    expect(run(recs.plain(HEAT, context)).value).toEqual({ films: ['like-heat'] });
  });

  it('are batched within a request if their other fields are equal', () => {
    const [first, second] = [request(), request()];
    const { value } = run(
      forkJoin([
        recs.scores({ films: ['a', 'bb'] }, first),
        recs.scores({ films: ['ccc', 'a'] }, first),
        recs.scores({ films: ['a'], model: 'v2' }, first),
        recs.scores({ films: ['dddd'] }, second),
      ]),
    );
    expect(value).toEqual([{ found: [1, 2] }, { found: [3, 1] }, { found: [1] }, { found: [4] }]);
    expect(fakes.calls('recs').requests).toEqual([
      { films: ['a', 'bb', 'ccc'], model: 'v1' },
      { films: ['a'], model: 'v2' },
      { films: ['dddd'], model: 'v1' },
    ]);
  });

  it("are batched across requests if they are public, without any caller's principal or scope", () => {
    run(forkJoin([recs.publicScores({ films: ['a'] }, request()), recs.publicScores({ films: ['b'] }, request(BOB))]));
    expect(contexts.map(({ principal, scope }) => [principal.kind, scope])).toEqual([['service', undefined]]);
  });
});

describe('the settings', () => {
  it('change the timeout, the hedge and the retries of one service', () => {
    override({ recs: { timeoutMs: 40, hedge: false, retry: false } });
    fakes.hanging('recs');
    expect(run(recs.plain(HEAT, request()))).toMatchObject({ error: { code: 'CIRCUIT_TIMEOUT' }, tookMs: 40 });
    fakes.failing('recs');
    run(recs.plain(HEAT, request()));
    expect(fakes.calls('recs').made).toBe(2);
  });

  it('limit the concurrency', () => {
    override({ recs: { concurrency: 2 } });
    fakes.slow('recs', 10);
    expect(run(forkJoin(Array.from({ length: 6 }, () => recs.plain(HEAT, request())))).tookMs).toBe(30);
  });

  it('hold a circuit open until the setting is removed', () => {
    override({ recs: { isForcedOpen: true } });
    expect(run(recs.similar(HEAT, request())).value).toMatchObject({ degraded: true, cause: { code: 'CIRCUIT_OPEN' } });
    expect([circuitOf('recs').state, circuitOf('recs').totals.rejected, fakes.calls('recs').made]).toEqual(['open', 1, 0]);
    override({});
    expect(run(recs.similar(HEAT, request())).value).toMatchObject({ degraded: false });
  });
});

it('a traced call has one span, which is the parent of its attempts', () => {
  run(concat(recs.plain(HEAT, request()), recs.plain(HEAT, request(ANN, {}, 'parent'))));
  expect(contexts.map(({ span }) => span)).toEqual([undefined, 'child']);
  fakes.failing('recs');
  run(recs.plain(HEAT, request(ANN, {}, 'parent')));
  expect(spans.map(({ name, isFailed, attributes }) => [name, isFailed, attributes['error.type']])).toEqual([
    ['recs.plain', false, undefined],
    ['recs.plain', true, 'SERVICE_FAILED'],
  ]);
});

describe('a call with AS_SERVICE', () => {
  it('gets a deadline, a new trace id and a service principal', () => {
    repeat(2, () => recs.plain(HEAT, AS_SERVICE));
    expect(contexts[0]).toMatchObject({ deadlineMs: fakes.clock.monotonicMs() + 2_000, principal: { kind: 'service' } });
    expect(contexts[0]!.traceId).not.toBe(contexts[1]!.traceId);
  });

  it('is not held to the timeouts of a page by a built-in service', () => {
    fakes.slow('favorites', 900);
    expect(run(favorites.page({ user: 'ann', limit: 5 }, AS_SERVICE))).toMatchObject({ value: { items: [] }, tookMs: 900 });
  });
});

describe.each([true, false])('a call on a stored row (direct: %s)', (isDirect) => {
  const pending = { ...favoritesRow('ann'), item: 'heat' } as never;

  it('is checked against the access policy', () => {
    const context = request(BOB, { isDirect });
    const calls = [
      favorites.page({ user: 'ann', limit: 1 }, context),
      favorites.add({ user: 'ann', ...HEAT }, context),
      favorites.watch({ user: 'ann' }, context),
    ];
    for (const call$ of calls) expect(run<unknown>(call$).error?.code).toBe('ACCESS_DENIED');
    expect(fakes.calls('favorites').made).toBe(0);
  });

  it('gets the level, the session and the priority, but no scope', () => {
    const context = request(ANN, { isDirect, levels: { level: 'QUORUM' } });
    run(favorites.add({ user: 'ann', ...HEAT }, context));
    const seen = context.scope.session.seenOf(favoritesRow('ann'));
    expect([seen, context.scope.achieved]).toEqual([expect.any(Uint8Array), expect.anything()]);
    fakes.host(favoritesDeclaration, { remove: (_, given) => (contexts.push(given), NEVER) });
    favorites.remove({ user: 'ann', ...HEAT }, context).subscribe({ error: () => {} });
    expect(fakes.calls('favorites.remove').requests).toEqual([{ user: 'ann', ...HEAT, level: 'QUORUM', seen }]);
    expect(contexts).toEqual([{ deadlineMs: context.deadlineMs, traceId: 'test', priority: 'write', principal: ANN }]);
  });

  it('keeps the retry token of a write that takes longer than the timeout of the circuit', () => {
    const error = Object.assign(new TriptychError('STORE_WRITE_TIMEOUT', 'too few replicas responded'), { pending });
    fakes.failing('favorites.add', { error, afterMs: 299 });
    const context = request(ANN, { isDirect });
    context.scope.recordFailure(pending, { pending: structuredClone(pending) });
    expect(run(favorites.add({ user: 'ann', ...HEAT }, context)).error).toBe(error);
    expect(context.scope.pendingOf(pending, HEAT.film)).toBe(pending);
    expect(fakes.calls('favorites.add').requests).toMatchObject([{ pending }]);
  });

  it('passes through the circuit unless it is direct', () => {
    fakes.slow('favorites', 200);
    expect(run(favorites.page({ user: 'ann', limit: 1 }, request(ANN, { isDirect }))).error === undefined).toBe(isDirect);
  });
});

describe('a service in this process', () => {
  it('makes its calls within the request, but never as direct calls', () => {
    fakes
      .favorite('ann', 'heat')
      .host(declaration, {
        plain: (_, context) =>
          favorites.page({ user: 'ann', limit: 1 }, context).pipe(map(({ items }) => ({ films: items.map(({ film }) => film) }))),
      });
    const context = request(ANN, { isDirect: true, levels: { level: 'ONE' } });
    expect(run(recs.plain(HEAT, context)).value).toEqual({ films: ['heat'] });
    expect(fakes.calls('favorites').requests).toMatchObject([{ level: 'ONE' }]);
    expect([context.scope.achieved, circuitOf('favorites').totals.success]).toEqual([null, 1]);
  });

  it('ends a store write before its own circuit times out, so that the store can report the retry token', () => {
    fakes
      .hanging('favorites')
      .host(declaration, { report: (_, context) => favorites.add({ user: 'ann', ...HEAT }, context).pipe(map(() => ({}))) });
    run(recs.report(HEAT, request()));
    expect(fakes.calls('favorites.add')).toMatchObject({ failed: 1, tornDown: 0 });
    expect(circuitOf('recs').totals.timeout).toBe(1);
  });

  it('need not complete after its reply', () => {
    fakes.host(declaration, { plain: () => NEVER.pipe(startWith({ films: [] })) });
    expect(run(recs.plain(HEAT, request()))).toEqual({ value: { films: [] }, tookMs: 0 });
  });
});

describe('the services of an endpoint', () => {
  it('call declared services, write, and read their own writes', () => {
    const services = requestServices(fakes);
    const isFavorite$ = services
      .user('ann')
      .isFavorite('heat')
      .pipe(map(({ value }) => value));
    const add$ = services
      .of(favoritesDeclaration)
      .add({ user: 'ann', ...HEAT })
      .pipe(map(({ favorite }) => favorite.film));
    expect(run(concat(isFavorite$, add$, isFavorite$, services.of(declaration).plain(HEAT)).pipe(toArray())).value).toEqual([
      false,
      'heat',
      true,
      { films: ['like-heat'] },
    ]);
  });

  it('log with the trace id', () => {
    servicesFor(layer, request()).log.info(HEAT, 'shown');
    expect(logged).toEqual([{ ...HEAT, traceId: 'test' }]);
  });

  it('are protected in a direct request, and leave its session and its consistency unchanged', () => {
    const context = request(ANN, { isDirect: true });
    const { session } = context.scope;
    const services = servicesFor(layer, context);
    expect(run(forkJoin([services.films(['heat']), services.user('ann').favorites(1)])).error).toBeUndefined();
    expect(context.scope.session).toBe(session);
    expect([context.scope.achieved, circuitOf('favorites').totals.success]).toEqual([null, 1]);
  });
});

it('the fakes reject a misspelled service', () => {
  expect(() => fakes.slow('rec', 5)).toThrow('rec is not a service or method of these fakes');
});

it('a lookup of no films in a built-in service is empty, and makes no call', () => {
  const own = new FakeServices();
  const { value } = own.outcome(own.client(clientOf(favoritesDeclaration)).lookup({ user: 'ann', films: [] }, own.context()));
  expect([value?.found, own.calls('favorites').made]).toEqual([[], 0]);
});
