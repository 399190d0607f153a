/**
 * A shop with three gateways over one store in memory, into which a drill can ask for a bug. The bearer token of a request names
 * its run, so many drills can share the gateways.
 */
import { existsSync } from 'node:fs';
import { Body, type CallHandler, Controller, Delete, type ExecutionContext, Get, Inject, Param, Post } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import type { FastifyRequest } from 'fastify';
import { map, type Observable } from 'rxjs';
import { z } from 'zod';
import { TriptychError } from '@app/contracts';
import { FakeServices } from '@app/films/testing';
import { ListsModule } from '@app/nest/lists/lists.module';
import { Context } from '@app/nest/request/context.decorator';
import { Operation } from '@app/nest/request/operation';
import type { RequestContext } from '@app/nest/request/request-context';
import { clientOf, defineList } from '@app/services';
import { systemClock } from '@app/time';
import { GatewayModule } from '../../../apps/gateway/src/gateway.module.js';
import { createTestGateway } from '../../../apps/gateway/src/testing/create-test-gateway.js';

/** The schema adds defaults, changes strings, and has a rule that its description lacks. */
const Line = z.object({
  sku: z.string().trim().toUpperCase(),
  quantity: z
    .int()
    .min(1)
    .refine((quantity) => quantity !== 4)
    .default(1),
  isGift: z.boolean().default(false),
  receipt: z.uuid().default(() => crypto.randomUUID()),
});
/** A drill has to be given a value that this schema keeps. */
const Pack = z.object({ quantity: z.int().overwrite((quantity) => quantity | 1) });

class Saved extends clientOf(defineList('saved', { kind: 'set' })) {}
const LISTS = [
  Saved,
  defineList('cart', { kind: 'map', value: Line, updatable: true }),
  defineList('packs', { kind: 'map', value: Pack }),
  defineList('wishes', { kind: 'set', value: z.object({ note: z.string().max(20) }) }),
];

const Offers = z
  .object({ offers: z.array(z.object({ film: z.string(), price: z.number().positive().nullable() })) })
  .meta({ id: 'Offers' });

@Controller('v1/users/:userId')
class ShopController {
  constructor(@Inject(Saved) private readonly saved: Saved) {}

  @Get('offers/:film')
  @Operation({ summary: 'Returns offers', output: Offers })
  offers(@Param('film') film: string): object {
    return { offers: [{ film, price: null, isUndescribed: true }] };
  }

  @Get('greeting')
  greeting(@Param('userId') user: string): object {
    return { user };
  }

  @Post('ping')
  ping(): object {
    return {};
  }

  @Post('save-for-later')
  save(@Param('userId') user: string, @Body('film') item: string, @Context() context: RequestContext): Observable<object> {
    return this.saved.add({ user, item }, context).pipe(map(() => ({})));
  }

  @Delete('save-for-later/:film')
  unsave(@Param('userId') user: string, @Param('film') item: string, @Context() context: RequestContext): Observable<object> {
    return this.saved.remove({ user, item }, context).pipe(map(() => ({})));
  }
}

export interface Call {
  readonly request: FastifyRequest<{ Params: Record<string, string> }> & { readonly body: any };
  /** Such as "PUT cart/film-3": the method, and the path after the user. */
  readonly route: string;
  readonly isFaultActive: boolean;
  /** Runs the route's handler. */
  readonly handle: () => Observable<any>;
}

/** An interceptor. It returns a falsy value to leave a request alone. */
export type Bug = (call: Call) => Observable<unknown> | false | undefined;

export interface Run {
  readonly bug?: Bug | undefined;
  /** While this file exists, zone b rejects the run's requests. */
  readonly faultFile: string;
  /** The paths that the application's credential does not allow. */
  readonly denied?: RegExp | undefined;
}

export async function startShop(): Promise<{ urls: string[]; runs: Map<string, Run>; close: () => Promise<unknown> }> {
  const runs = new Map<string, Run>();
  const runOf = ({ headers }: FastifyRequest): Run | undefined => runs.get(headers.authorization?.slice('Bearer '.length) ?? '');
  const intercept = (context: ExecutionContext, next: CallHandler): Observable<unknown> => {
    const request = context.switchToHttp().getRequest<Call['request']>();
    const run = runOf(request);
    const route = `${request.method} ${request.url.split('?')[0]!.split('/').slice(4).join('/')}`;
    const handle = (): Observable<unknown> => next.handle();
    return run?.bug?.({ request, route, isFaultActive: existsSync(run.faultFile), handle }) || handle();
  };
  const fakes = new FakeServices(systemClock);
  const apps = [];
  for (const zone of ['a', 'b', 'c']) {
    const imports = [GatewayModule.forRoot(), ListsModule.forFeature(...LISTS)];
    const app = await createTestGateway(Test.createTestingModule({ imports, controllers: [ShopController] }), {
      fakes,
      environment: { TRIPTYCH_ZONE: `zone-${zone}`, TRIPTYCH_NODE_ID: `gateway-${zone}` },
      configure: (created) => {
        created.useGlobalInterceptors({ intercept });
        created
          .getHttpAdapter()
          .getInstance()
          .addHook('preHandler', async (request, reply) => {
            const run = runOf(request);
            if (run?.denied?.test(request.url)) throw new TriptychError('ACCESS_DENIED', 'the credential does not allow this');
            return zone === 'b' && run !== undefined && existsSync(run.faultFile) ? reply.code(503).send() : undefined;
          });
      },
    });
    await app.listen(0, '127.0.0.1');
    apps.push(app);
  }
  const started = apps;
  return {
    urls: await Promise.all(apps.map((app) => app.getUrl())),
    runs,
    close: () => Promise.all(started.map((app) => app.close())),
  };
}
