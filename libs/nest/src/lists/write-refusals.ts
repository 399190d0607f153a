/**
 * Responds with 405 to the writes of a read-only list. These are routes of their own, because an existing application would respond
 * with a 404 that a device cannot tell from an absent item. They have no `@Operation`, so the API description omits them.
 */
import { applyDecorators, Delete, Patch, Post, Put, Req, SetMetadata, type Type } from '@nestjs/common';
import type { IncomingMessage } from 'node:http';
import { TriptychError } from '@app/contracts';
import { ProtocolController } from '../http/protocol-controller.js';
import { exchangeOf } from '../request/exchange.js';
import { SERVES_LIST } from './list-routes.js';

export function writeRefusals(name: string, title: string): Type {
  const refuse = (request: IncomingMessage): never => {
    exchangeOf(request).response.setHeader('allow', 'GET, HEAD');
    throw new TriptychError('METHOD_NOT_ALLOWED', `the list ${name} is read-only`);
  };
  class WriteRefusals {
    @Post()
    change(@Req() request: IncomingMessage): never {
      return refuse(request);
    }

    @Put(':itemId')
    put(@Req() request: IncomingMessage): never {
      return refuse(request);
    }

    @Patch(':itemId')
    patch(@Req() request: IncomingMessage): never {
      return refuse(request);
    }

    @Delete(':itemId')
    remove(@Req() request: IncomingMessage): never {
      return refuse(request);
    }
  }
  Object.defineProperty(WriteRefusals, 'name', { value: `${title}WritesController` });
  applyDecorators(
    ProtocolController(`v1/users/:userId/${name}`),
    SetMetadata(SERVES_LIST, true),
    // What `@ApiExcludeController` sets, for an application that describes its routes with @nestjs/swagger.
    SetMetadata('swagger/apiExcludeController', [true]),
  )(WriteRefusals);
  return WriteRefusals;
}
