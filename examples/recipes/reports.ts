import { type CanActivate, Controller, type ExecutionContext, Get, Module, UseGuards } from '@nestjs/common';
import { contextOf } from '@triptych-queue/triptych/nest';

class AdminGuard implements CanActivate {
  canActivate(execution: ExecutionContext): boolean {
    return contextOf(execution.switchToHttp().getRequest()).principal.kind === 'admin';
  }
}

@Controller('reports')
@UseGuards(AdminGuard)
class ReportsController {
  @Get()
  list() {
    return [];
  }
}

@Module({ controllers: [ReportsController] })
export class ReportsModule {}
