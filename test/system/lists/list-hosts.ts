/** Serves all tested lists from one kind of host, through the generated routes and through a team's own. */
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { INestApplication, ModuleMetadata } from '@nestjs/common';
import { ExpressAdapter } from '@nestjs/platform-express';
import { FastifyAdapter } from '@nestjs/platform-fastify';
import { Test, type TestingModuleBuilder } from '@nestjs/testing';
import {
  CLOCK,
  type DocsOptions,
  FavoritesModule,
  GatewayModule,
  HealthModule,
  ListsModule,
  PrivacyModule,
  RatingsModule,
  TriptychModule,
} from '@triptych-queue/triptych/nest';
import { createTestGateway, FakeServices, withMemoryStore } from '@triptych-queue/triptych/nest/testing';
import type { Principal } from '@app/contracts';
import { type Clock, SimClock } from '@app/time';
import { ownController } from './own-controller.js';
import { LISTS, Notes, Shelf, Wishes } from './tested-lists.js';

export const HOSTS = ['a gateway', 'Express', 'Fastify'] as const;

/** The users whom their group has removed. */
export const expelled = new Set<string>();

/** If `attach` is set, it gives each new host another engine than the store in memory. */
export const engine: { attach?: (fakes: FakeServices<Clock>, builder: TestingModuleBuilder) => void } = {};

export class ShelfPolicy {
  /** Takes longer than Nest waits before it sends the headers of an `@Sse` route. */
  async mayAccess({ name }: Principal, _: string, group: string) {
    await new Promise((resolve) => setTimeout(resolve, 3));
    return group === `family-of-${name}` && !expelled.has(name);
  }
}

/** What an application has besides its lists. */
export interface Conventions extends ModuleMetadata {
  readonly configure?: (app: INestApplication) => unknown;
  readonly bodyParser?: boolean;
  readonly docs?: DocsOptions;
}

function principalOf({ headers }: any): Principal | undefined {
  const [, service, name] = /^Bearer (service:)?(.+)$/.exec(headers.authorization) ?? [];
  return name === undefined ? undefined : { kind: service ? 'service' : 'device', name };
}

export async function startHost(kind: (typeof HOSTS)[number], conventions: Conventions = {}) {
  const { configure = () => {}, imports = [], controllers = [], providers = [], bodyParser = true } = conventions;
  const clock = new SimClock();
  const fakes = new FakeServices<Clock>(clock);
  const root =
    kind === 'a gateway'
      ? GatewayModule.forRoot({ features: [], docs: conventions.docs ?? false })
      : TriptychModule.forRoot({ data: undefined!, principalOf });
  const lists = ListsModule.forFeature(Wishes, Notes, { service: Shelf, policy: ShelfPolicy });
  const builder = Test.createTestingModule({
    imports: [root, HealthModule, FavoritesModule, RatingsModule, PrivacyModule, lists, ...imports],
    controllers: [...LISTS.map(ownController), ...controllers],
    providers,
  });
  builder.overrideProvider(CLOCK).useValue(clock);
  engine.attach?.(fakes, builder);
  let app: INestApplication;
  if (kind === 'a gateway') app = await createTestGateway(builder, { fakes, accessControl: true, configure });
  else {
    const adapter = kind === 'Express' ? new ExpressAdapter() : new FastifyAdapter();
    // Like @fastify/multipart, this leaves the body to the route.
    if (adapter instanceof FastifyAdapter)
      adapter.getInstance().addContentTypeParser('multipart/form-data', (_, __, done) => done(null));
    app = (await withMemoryStore(builder, { fakes }).compile()).createNestApplication(adapter, { logger: false, bodyParser });
    configure(app);
  }
  await app.listen(0, '127.0.0.1');
  const server = app.getHttpServer() as Server;
  const { port } = server.address() as AddressInfo;

  /** Advances virtual time until the promise has settled. */
  async function overTime<T>(pending: PromiseLike<T>): Promise<T> {
    const timer = setInterval(() => clock.advance(fakes.store.delayMs > 0 ? 10 : 1), 1);
    return Promise.resolve(pending).finally(() => clearInterval(timer));
  }

  const close = () => (server.closeAllConnections(), overTime(app.close()));
  return { app, server, port, url: `http://127.0.0.1:${port}`, clock, fakes, store: fakes.store, overTime, close };
}

export type ListHost = Awaited<ReturnType<typeof startHost>>;
