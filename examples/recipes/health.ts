import { Controller, Get, Module } from '@nestjs/common';
import { HealthCheckService, MemoryHealthIndicator, TerminusModule } from '@nestjs/terminus';
import { Public, ReadinessChecks } from '@triptych-queue/triptych/nest';

@Controller('health')
class HealthController {
  constructor(
    private readonly health: HealthCheckService,
    private readonly memory: MemoryHealthIndicator,
    readiness: ReadinessChecks,
  ) {
    readiness.register('memory', () => this.check());
  }

  @Get()
  @Public()
  check() {
    return this.health.check([() => this.memory.checkHeap('heap', 2 ** 30)]);
  }
}

@Module({ imports: [TerminusModule], controllers: [HealthController] })
export class HealthModule {}
