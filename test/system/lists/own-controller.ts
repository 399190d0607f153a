/** A controller as a team would write it: plain Nest decorators and the request context, with no code for tokens. */
import { once } from 'node:events';
import {
  Body,
  Controller,
  Delete,
  Get,
  HttpCode,
  Inject,
  NotFoundException,
  Param,
  Patch,
  Post,
  Put,
  Req,
  Sse,
  type Type,
} from '@nestjs/common';
import { Context, Operation, RequestContext } from '@triptych-queue/triptych/nest';
import { firstValueFrom, map } from 'rxjs';
import type { ListCalls, ServiceCall } from '@app/services';
import type { TestedList } from './tested-lists.js';

export function ownController({ name, service, item, write, valueIn }: TestedList): Type {
  const view = (entry: any) => ({ [`${item}Id`]: entry[item], value: entry.value ?? undefined });

  @Controller(`own/:owner/${name}`)
  class OwnController {
    constructor(@Inject(service) private readonly list: Record<keyof ListCalls, ServiceCall<object, any>>) {}

    @Get()
    page(@Param('owner') user: string, @Context() context: RequestContext) {
      return this.list.page({ user, limit: 500 }, context).pipe(map(({ items }) => ({ items: items.map(view) })));
    }

    @Sse('events')
    watch(@Param('owner') user: string, @Context() context: RequestContext) {
      return this.list
        .watch({ user }, context)
        .pipe(map(({ kind, changes }) => ({ type: changes?.[0].kind ?? kind, data: { items: [] } })));
    }

    @Get(':id')
    @Operation({ cache: 'private' })
    async get(@Param('owner') user: string, @Param('id') id: string, @Context() context: RequestContext) {
      const { found } = await firstValueFrom(this.list.lookup({ user, [`${item}s`]: [id] }, context));
      if (found[0] === null) throw new NotFoundException();
      return view(found[0]);
    }

    @Put(':id')
    put(@Param('owner') user: string, @Param('id') id: string, @Body() body: any, @Context() context: RequestContext) {
      return this.list[write]({ user, [item]: id, value: valueIn?.(body), position: body?.position }, context).pipe(
        map(() => ({})),
      );
    }

    @Patch(':id')
    update(@Param('owner') user: string, @Param('id') id: string, @Body() { fields }: any, @Context() context: RequestContext) {
      return this.list.update({ user, item: id, fields }, context).pipe(map(() => ({})));
    }

    @Delete(':id')
    @HttpCode(204)
    remove(@Param('owner') user: string, @Param('id') id: string, @Context() context: RequestContext) {
      return this.list.remove({ user, [item]: id }, context).pipe(map(() => {}));
    }

    @Post()
    @Operation({ bodyMaxBytes: 100_000 })
    @HttpCode(200)
    async change(@Param('owner') user: string, @Body() body: any, @Context() context: RequestContext) {
      const add = body.add?.map((one: any) => (item === 'film' ? one : { item: one.itemId, value: one.value }));
      if (body.first) await firstValueFrom(this.put(user, body.first, {}, context));
      if (body.clear) await firstValueFrom(this.list.clear({ user }, context));
      if (add) await firstValueFrom(this.list.writeAll({ user, add }, context));
      return {};
    }

    @Post(':id/upload')
    @Operation({ deadlineMs: 1_000 })
    async upload(@Param('owner') user: string, @Param('id') id: string, @Req() request: any, @Context() context: RequestContext) {
      await once((request.raw ?? request).resume(), 'end');
      return firstValueFrom(this.put(user, id, {}, context));
    }
  }
  return OwnController;
}
