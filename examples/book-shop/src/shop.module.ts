import { Module } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { HealthModule, TriptychModule } from '@triptych-queue/triptych/nest';
import { bookLists } from './lists.js';
import { TokenGuard } from './token.guard.js';

@Module({
  imports: [TriptychModule.forRoot({ films: false, principalOf: ({ principal }) => principal }), HealthModule, bookLists],
  providers: [{ provide: APP_GUARD, useClass: TokenGuard }],
})
export class ShopModule {}
