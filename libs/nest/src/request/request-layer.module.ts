import { Global, Module, type Provider } from '@nestjs/common';
import { LiveSettings } from '@app/settings';
import type { Clock, Random } from '@app/time';
import { AchievedLevels } from '../admin/achieved-levels.js';
import { RequestCounters } from '../admin/request-counters.js';
import { RowEvents } from '../events/row-events.js';
import { ReadinessChecks } from '../health/readiness-checks.js';
import { Readiness } from '../health/readiness.js';
import { AbandonedWrites } from '../http/abandoned-writes.js';
import { Admission } from '../http/admission.js';
import { Drain } from '../http/drain.js';
import { LateArrivals } from '../http/late-arrivals.js';
import { ListPages } from '../paging/list-pages.js';
import { CLOCK, RANDOM } from '../tokens.js';
import { Pages } from './pages.js';
import { RequestContexts } from './request-contexts.js';
import { RequestLayer } from './request-layer.js';

const PROVIDERS: Provider[] = [
  { provide: Drain, inject: [CLOCK], useFactory: (clock: Clock) => new Drain(clock) },
  { provide: RequestCounters, inject: [CLOCK], useFactory: (clock: Clock) => new RequestCounters(clock) },
  {
    provide: Admission,
    inject: [CLOCK, RANDOM, LiveSettings],
    useFactory: (clock: Clock, random: Random, settings: LiveSettings) => new Admission({ clock, random, settings }),
  },
  AbandonedWrites,
  AchievedLevels,
  LateArrivals,
  ListPages,
  Pages,
  Readiness,
  ReadinessChecks,
  RequestContexts,
  RequestLayer,
  RowEvents,
];

/** Provides what the routes of a gateway and of an existing application share. Only a gateway passes requests to `Admission`. */
@Global()
@Module({ providers: PROVIDERS, exports: PROVIDERS })
export class RequestLayerModule {}
