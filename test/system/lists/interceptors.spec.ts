/** An application's interceptors cannot respond in place of a route that depends on its caller. */
import { CACHE_MANAGER, CacheInterceptor, CacheModule } from '@nestjs/cache-manager';
import {
  type CallHandler,
  Controller,
  type ExecutionContext,
  Get,
  type NestInterceptor,
  Param,
  Scope,
  UseInterceptors,
} from '@nestjs/common';
import { APP_INTERCEPTOR } from '@nestjs/core';
import { Context, Operation, ReadinessChecks, RequestContext } from '@triptych-queue/triptych/nest';
import { catchError, from, map, NEVER, of, tap } from 'rxjs';
import supertest from 'supertest';
import { describe, expect, it, onTestFinished } from 'vitest';
import { TriptychError } from '@app/contracts';
import { type Conventions, HOSTS, ShelfPolicy, startHost } from './list-hosts.js';
import { Wishes } from './tested-lists.js';

const LISTS = ['v1/users', 'own'].flatMap((routes) =>
  ['ann/favorites', 'ann/wishes', 'family-of-ann/shelf'].map((list) => `/${routes}/${list}`),
);

/** Takes many steps, but never yields to the event loop. */
async function lookUp(body: unknown): Promise<unknown> {
  for (let step = 0; step < 1_000; step++) await Promise.resolve();
  return body;
}

function cacheByUrl({ refreshes = false, looksUp = false } = {}): NestInterceptor {
  const bodies = new Map<string, unknown>();
  return {
    intercept(execution: ExecutionContext, next: CallHandler) {
      const { method, url } = execution.getArgByIndex(0);
      if (method !== 'GET') return next.handle();
      const fresh$ = next.handle().pipe(tap((body) => bodies.set(url, body)));
      if (!bodies.has(url)) return fresh$;
      const cached$ = looksUp ? from(lookUp(bodies.get(url))) : of(bodies.get(url));
      if (refreshes) fresh$.subscribe({ error() {} });
      return cached$;
    },
  };
}

const using = (interceptor: () => NestInterceptor): Conventions => ({
  configure: (app) => app.useGlobalInterceptors(interceptor()),
});
const nestCache = (scope = Scope.DEFAULT): Conventions => ({
  imports: [CacheModule.register()],
  providers: [{ provide: APP_INTERCEPTOR, useClass: CacheInterceptor, scope }],
});

const CACHES = {
  CacheInterceptor: nestCache(),
  'a request-scoped CacheInterceptor': nestCache(Scope.REQUEST),
  'a custom cache': using(cacheByUrl),
  'a cache that refreshes in the background': using(() => cacheByUrl({ refreshes: true })),
  'a cache that refreshes during its lookup': using(() => cacheByUrl({ refreshes: true, looksUp: true })),
};

@Controller('cached')
@UseInterceptors(CacheInterceptor)
class CachedController {
  #runs = 0;

  constructor(private readonly wishes: Wishes) {}

  @Get('plain')
  plain() {
    return [++this.#runs];
  }

  @Get('shared')
  @Operation({ cache: 'shared' })
  shared(@Context() _context: RequestContext) {
    return [++this.#runs];
  }

  @Get('wishes/:owner')
  page(@Param('owner') user: string, @Context() context: RequestContext) {
    return this.wishes.page({ user, limit: 1 }, context).pipe(map(({ items }) => items));
  }
}

class CacheByUrl implements NestInterceptor {
  readonly #cache = cacheByUrl();

  intercept(execution: ExecutionContext, next: CallHandler) {
    return this.#cache.intercept(execution, next);
  }
}

function staleOnError(): NestInterceptor {
  let last: unknown;
  return {
    intercept: (_, next) =>
      next.handle().pipe(
        tap((body) => (last = body)),
        catchError(() => of(last)),
      ),
  };
}

describe.each(HOSTS)('on %s', (kind) => {
  async function start(conventions: Conventions) {
    const host = await startHost(kind, conventions);
    onTestFinished(host.close);
    const as = (user: string) => supertest.agent(host.url).set({ authorization: `Bearer ${user}` });
    return { ...host, ann: as('ann'), bob: as('bob') };
  }

  it.each(Object.entries(CACHES))('%s serves neither a list nor readiness', async (_, conventions) => {
    const { ann, bob, app } = await start(conventions);
    for (const [at, path] of LISTS.entries()) {
      const { items } = (await ann.get(path).expect(200)).body;
      await bob.get(path).expect(403);
      await ann.put(`${path}/${at}`).expect(200);
      expect((await ann.get(path)).body.items).toHaveLength(items.length + 1);
    }
    await ann.get('/health/ready').expect(200);
    app.get(ReadinessChecks).register('database', () => false);
    await ann.get('/health/ready').expect(503);
  });

  it("a controller's CacheInterceptor stores only what is the same for all callers", async () => {
    const { ann, bob, app } = await start({ imports: [CacheModule.register()], controllers: [CachedController] });
    await ann.get('/cached/wishes/ann').expect(200);
    await bob.get('/cached/wishes/ann').expect(403);
    expect(await app.get(CACHE_MANAGER).get('/cached/wishes/ann')).toBeUndefined();
    for (const caller of [ann, bob]) {
      await caller.get('/cached/plain').expect(200, [1]);
      await caller.get('/cached/shared').expect(200, [2]);
    }
  });

  it.each([
    ['a class on a controller', [CacheByUrl], []],
    ['an instance on a controller', [cacheByUrl()], []],
    ['an instance on a route', [], [cacheByUrl()]],
  ])('a custom cache that is %s serves no list', async (_, ofController, ofRoute) => {
    @Controller('cached')
    @UseInterceptors(...ofController)
    class WishesController {
      constructor(private readonly wishes: Wishes) {}

      @Get(':owner')
      @UseInterceptors(...ofRoute)
      page(@Param('owner') user: string, @Context() context: RequestContext) {
        return this.wishes.page({ user, limit: 1 }, context).pipe(map(({ items }) => items));
      }
    }
    const { ann, bob } = await start({ controllers: [WishesController] });
    await ann.get('/cached/ann').expect(200);
    expect((await bob.get('/cached/ann')).status).toBe(403);
  });

  it('a stale body does not replace the failure of a policy', async () => {
    const { ann, bob, app } = await start(using(staleOnError));
    await ann.get('/own/family-of-ann/shelf').expect(200);
    app.get(ShelfPolicy).mayAccess = () => Promise.reject(new TriptychError('SERVICE_UNREACHABLE', 'the members are unknown'));
    expect((await bob.get('/own/family-of-ann/shelf')).status).toBe(503);
  });

  it('a stale body does not replace an error that precedes the access check', async () => {
    const { ann, bob } = await start(using(staleOnError));
    await ann.get('/own/ann/wishes').expect(200);
    expect((await bob.get('/own/ann/wishes').set('consistency', 'unknown')).status).toBe(400);
  });

  it('a subclass of CacheInterceptor sees each write, but cannot cache it', async () => {
    let invalidations = 0;
    class InvalidatingCache extends CacheInterceptor {
      override async intercept(execution: ExecutionContext, next: CallHandler) {
        invalidations++;
        return super.intercept(execution, next);
      }

      protected override trackBy(execution: ExecutionContext): string {
        return execution.getArgByIndex(0).url;
      }
    }
    const { ann } = await start({ ...nestCache(), providers: [{ provide: APP_INTERCEPTOR, useClass: InvalidatingCache }] });
    await ann.put('/own/ann/wishes/a').expect(200);
    await ann.delete('/own/ann/wishes/a');
    expect([invalidations, (await ann.get('/own/ann/wishes')).body.items]).toEqual([2, []]);
  });

  it('a denied caller does not reach an interceptor that writes the response itself', async () => {
    const { bob } = await start(using(() => ({ intercept: (execution) => (execution.getArgByIndex(1).send({}), NEVER) })));
    for (const path of LISTS.slice(0, 3)) {
      await bob.get(path).expect(403);
      await bob.get(`${path}/events`).expect(403);
      await bob.put(`${path}/a`).expect(403);
    }
    await bob.get('/v1/users/ann/export').expect(403);
    expect((await bob.post('/v1/users/ann/erase')).body.code).toBe('ACCESS_DENIED');
  });

  it('a fallback hides no denial, failed read or failure of a list route', async () => {
    const { ann, bob, fakes } = await start(
      using(() => ({ intercept: (_, next) => next.handle().pipe(catchError(() => of(['fallback']))) })),
    );
    await bob.get('/own/ann/wishes').expect(403);
    fakes.failing('wishes');
    await ann.delete('/v1/users/ann/wishes/a').expect(503);
    expect((await ann.get('/own/ann/wishes')).status).toBe(503);
    expect((await ann.put('/own/ann/wishes/a')).body).toEqual(['fallback']);
  });
});
