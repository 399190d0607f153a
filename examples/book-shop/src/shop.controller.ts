import { Controller, Delete, Get, HttpCode, NotFoundException, Param, Put, UseGuards } from '@nestjs/common';
import { Context, RequestContext } from '@triptych-queue/triptych/nest';
import { map } from 'rxjs';
import { Shelf, Wishes } from './lists.js';
import { TokenGuard } from './token.guard.js';

/** These routes use the same paths as a gateway, so that the same devices can use either. */
@Controller('v1/users/:owner/:list')
@UseGuards(TokenGuard)
export class ShopController {
  constructor(
    private readonly wishes: Wishes,
    private readonly shelf: Shelf,
  ) {}

  @Get()
  page(@Param('owner') user: string, @Param('list') list: string, @Context() context: RequestContext) {
    return this.named(list)
      .page({ user, limit: 500 }, context)
      .pipe(map(({ items }) => ({ items: items.map(({ item }) => ({ itemId: item })), nextCursor: null })));
  }

  @Put(':book')
  add(
    @Param('owner') user: string,
    @Param('list') list: string,
    @Param('book') item: string,
    @Context() context: RequestContext,
  ) {
    return this.named(list)
      .add({ user, item }, context)
      .pipe(map(() => ({ itemId: item })));
  }

  @Delete(':book')
  @HttpCode(204)
  remove(
    @Param('owner') user: string,
    @Param('list') list: string,
    @Param('book') item: string,
    @Context() context: RequestContext,
  ) {
    return this.named(list)
      .remove({ user, item }, context)
      .pipe(map(() => {}));
  }

  private named(list: string) {
    if (list !== 'wishes' && list !== 'shelf') throw new NotFoundException();
    return this[list];
  }
}
