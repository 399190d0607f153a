import { Global, Injectable, Module, type ModuleMetadata } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { zoneId } from '@app/contracts';
import { FilmServicesModule } from '../../../../apps/gateway/src/services/film-services.module.js';
import { countingSessionMemory, MemoryListStore } from '@app/list-store/testing';
import { AS_SERVICE, clientOf, defineService, type Implementation, optional, read, type Transport, write } from '@app/services';
import { LiveSettings } from '@app/settings';
import { SeededRandom, systemClock } from '@app/time';
import { firstValueFrom, forkJoin, map, of } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { FakeServices, marbles } from '../../../../apps/gateway/src/testing/fake-clients.js';
import { FavoritesService, RatingsService, RowsService } from '../../../../apps/gateway/src/services/built-in-services.js';
import { allowEverything } from '../access/policy.js';
import { Id } from '../http/schemas.js';
import type { RequestContext } from '../request/request-context.js';
import { StoreConnection } from '../store/store-connection.js';
import { ACCESS_POLICY, CIRCUIT_MACHINE, CLOCK, LOG, ProcessName, RANDOM, TRACING } from '../tokens.js';
import { implementationOf, ServicesModule } from './services.module.js';

const recommendations = defineService('recommendations', {
  similar: read({ request: z.object({ film: Id }), reply: z.object({ films: z.array(Id) }), fallback: () => ({ films: [] }) }),
  dismiss: write({ request: z.object({ user: Id, film: Id }), reply: z.object({}), idempotent: true }),
});

class RecommendationsService extends clientOf(recommendations) {}

@Injectable()
class LocalRecommendations implements Implementation<typeof recommendations> {
  async similar({ film }: { film: string }) {
    return { films: film === 'heat-1995' ? ['ronin-1998'] : [] };
  }

  async dismiss() {
    return {};
  }
}

@Injectable()
class FilmPageService {
  constructor(
    private readonly recommendations: RecommendationsService,
    private readonly ratings: RatingsService,
  ) {}

  page(user: string, film: string, context: RequestContext) {
    return forkJoin({
      similar: this.recommendations.similar({ film }, context),
      rating: this.ratings.lookup({ user, films: [film] }, context).pipe(optional(null)),
    }).pipe(
      map(({ similar, rating }) => ({
        similar: similar.value.films,
        stars: rating.value?.found[0]?.stars ?? null,
        degraded: similar.degraded || rating.degraded,
      })),
    );
  }
}

@Module({
  imports: [ServicesModule.forFeature({ service: RecommendationsService, useClass: LocalRecommendations })],
  providers: [FilmPageService],
})
class FilmPageModule {}

function application(imports: NonNullable<ModuleMetadata['imports']>, replacements: StoreConnection['replacements'] = {}) {
  const values = new Map<any, unknown>([
    [ProcessName, { name: 'test', zone: zoneId('zone-a'), release: null }],
    [StoreConnection, { store: new MemoryListStore(systemClock), sessionMemory: countingSessionMemory, replacements }],
    [LiveSettings, new LiveSettings()],
    [CLOCK, systemClock],
    [RANDOM, new SeededRandom(1)],
    [LOG, { error: () => {} }],
    [TRACING, null],
    [ACCESS_POLICY, allowEverything],
    [CIRCUIT_MACHINE, 'opossum'],
  ]);
  @Global()
  @Module({ providers: [...values].map(([provide, useValue]) => ({ provide, useValue })), exports: [...values.keys()] })
  class ProcessModule {}
  return Test.createTestingModule({ imports: [ProcessModule, FilmServicesModule, ...imports] });
}

const HEAT = { film: 'heat-1995' };
const RONIN = { value: { films: ['ronin-1998'] }, degraded: false };

describe('ServicesModule', () => {
  it('provides the built-in services over the store', async () => {
    const favorites = (await application([]).compile()).get(FavoritesService);
    await firstValueFrom(favorites.add({ user: 'ann', ...HEAT }, AS_SERVICE));
    expect((await firstValueFrom(favorites.page({ user: 'ann', limit: 5 }, AS_SERVICE))).items).toMatchObject([HEAT]);
    expect(favorites).toBeInstanceOf(FavoritesService);
  });

  it('injects a declared service by its class', async () => {
    const app = await application([FilmPageModule]).compile();
    const page$ = app.get(FilmPageService).page('ann', 'heat-1995', new FakeServices(systemClock).context(5_000));
    expect((await firstValueFrom(page$)).similar).toEqual(['ronin-1998']);
  });

  @Module({ providers: [LocalRecommendations], exports: [LocalRecommendations] })
  class LocalModule {}
  const service = RecommendationsService;

  it.each([
    ServicesModule.forFeature({ service, useValue: new LocalRecommendations() }),
    ServicesModule.forFeature({ service, imports: [LocalModule], useExisting: LocalRecommendations }),
    ServicesModule.forFeature({
      service,
      imports: [LocalModule],
      inject: [LocalRecommendations],
      useFactory: async (local: LocalRecommendations) => local,
    }),
  ])('accepts each kind of provider: %#', async (feature) => {
    const app = await application([feature]).compile();
    expect(await firstValueFrom(app.get(service).similar(HEAT, AS_SERVICE))).toEqual(RONIN);
  });

  it('connects a transport, and closes it at shutdown', async () => {
    const close = vi.fn<() => void>();
    const transport: Transport = { transport: 'test', connect: () => ({ service: new LocalRecommendations() as never, close }) };
    const app = await application([ServicesModule.forFeature({ service, useValue: transport })]).compile();
    expect(await firstValueFrom(app.get(service).similar(HEAT, AS_SERVICE))).toEqual(RONIN);
    await app.close();
    expect(close).toHaveBeenCalledOnce();
  });

  it('keeps the fallback if a test overrides the implementation', async () => {
    const fakes = new FakeServices(systemClock).host(recommendations, {}).failing('recommendations');
    const app = await application([FilmPageModule])
      .overrideProvider(implementationOf(RecommendationsService))
      .useValue(fakes.implementation(recommendations))
      .compile();
    expect(await firstValueFrom(app.get(service).similar(HEAT, AS_SERVICE))).toMatchObject({
      value: { films: [] },
      degraded: true,
    });
  });

  it('uses the replacement of a built-in service, unless a test overrides it', async () => {
    const rowsOf = (film: string) => ({ rows: () => of({ rows: [], missing: [] }), films: () => of({ films: [film] }) });
    const replaced = application([], { rows: rowsOf('replaced') });
    const overridden = application([], { rows: rowsOf('replaced') })
      .overrideProvider(implementationOf(RowsService))
      .useValue(rowsOf('overridden'));
    for (const [builder, film] of [
      [replaced, 'replaced'],
      [overridden, 'overridden'],
    ] as const) {
      const rows = (await builder.compile()).get(RowsService);
      expect(await firstValueFrom(rows.films({ user: 'ann', row: 'top-rated', limit: 1 }, AS_SERVICE))).toEqual({
        films: [film],
      });
    }
  });

  it('fails at startup if two services have the same name', async () => {
    const second = ServicesModule.forFeature({ service, useValue: new LocalRecommendations() });
    await expect(application([FilmPageModule, second]).compile()).rejects.toThrow('two services are named "recommendations"');
  });

  it('fails at startup if a client class is listed as a provider', async () => {
    @Module({ providers: [RecommendationsService] })
    class WrongModule {}
    await expect(application([WrongModule]).compile()).rejects.toThrow('register it with ServicesModule.forFeature');
  });

  it('does not compile an implementation with the wrong reply', () => {
    const wrong = { similar: () => of({ films: 3 }), dismiss: () => of({}) };
    // @ts-expect-error `films` must be an array
    expect(ServicesModule.forFeature({ service, useValue: wrong }).exports).toEqual([service]);
  });
});

describe('a marble test', () => {
  it('uses the protected clients without a Nest container', () => {
    marbles(({ fakes, expectObservable }) => {
      fakes.host(recommendations, { similar: () => ({ films: ['ronin-1998'] }) });
      fakes.rate('ann', 'heat-1995', 5).hanging('recommendations');

      const pages = new FilmPageService(fakes.client(RecommendationsService), fakes.client(RatingsService));
      const page$ = pages.page('ann', 'heat-1995', fakes.context(300));
      expectObservable(page$).toBe('200ms (p|)', { p: { similar: [], stars: 5, degraded: true } });
    });
  });

  it('shares one circuit between the clients of a service', () => {
    const fakes = new FakeServices().host(recommendations, {}).failing('recommendations');
    for (let call = 0; call < 10; call++) fakes.outcome(fakes.client(RecommendationsService).similar(HEAT, fakes.context()));
    expect(fakes.circuitState('recommendations')).toBe('open');
  });
});
