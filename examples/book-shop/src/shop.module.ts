import { Controller, Get, Module } from '@nestjs/common';
import { TriptychModule } from '@triptych-queue/triptych/nest';
import { bookLists } from './lists.js';
import { ShopController } from './shop.controller.js';

/** For the load balancer. A drill also asks it whether a zone has recovered. */
@Controller('health')
class HealthController {
  @Get('ready')
  ready(): void {}
}

@Module({
  imports: [
    TriptychModule.forRoot({ data: process.env.SHOP_DATA!, principalOf: ({ principal }) => principal }),
    bookLists(false),
  ],
  controllers: [HealthController, ShopController],
})
export class ShopModule {}
