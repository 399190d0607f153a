import { PATTERNS } from '@app/contracts';
import { WireExceptionFilter } from '@app/wire/nest';
import { Controller, UseFilters, UseGuards } from '@nestjs/common';
import { MessagePattern, Payload } from '@nestjs/microservices';
import type { Observable } from 'rxjs';
import { ServedBackups } from '../adapters/served-backups.js';
import { RoleGuard } from './role.guard.js';

/** Handles the requests of a process that takes a backup over the network. */
@Controller()
@UseGuards(RoleGuard)
@UseFilters(WireExceptionFilter)
export class BackupController {
  constructor(private readonly backups: ServedBackups) {}

  @MessagePattern(PATTERNS.backup)
  backup(@Payload() request: unknown): Observable<unknown> {
    return this.backups.answer(request);
  }
}
