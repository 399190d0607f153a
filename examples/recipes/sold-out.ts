import { type ArgumentsHost, Catch, type ExceptionFilter, Module } from '@nestjs/common';
import { APP_FILTER } from '@nestjs/core';

export class SoldOutError extends Error {}

@Catch(SoldOutError)
class SoldOutFilter implements ExceptionFilter {
  catch({ message }: SoldOutError, host: ArgumentsHost): void {
    host.switchToHttp().getResponse().status(409).send({ code: 'SOLD_OUT', detail: message });
  }
}

@Module({ providers: [{ provide: APP_FILTER, useClass: SoldOutFilter }] })
export class SoldOutModule {}
