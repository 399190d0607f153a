/** Serves endpoints by creating a controller for each, so that guards, interceptors, pipes and filters apply to them too. */
import {
  Body,
  Controller,
  Delete,
  type DynamicModule,
  Get,
  Module,
  Param,
  Patch,
  Post,
  type Provider,
  Put,
  Query,
  type Type,
} from '@nestjs/common';
import { defer, type Observable } from 'rxjs';
import { ConfigurationError } from '@app/environment';
import { Context } from '@app/nest/request/context.decorator';
import { Operation } from '@app/nest/request/operation';
import type { RequestContext } from '@app/nest/request/request-context';
import { servicesFor } from './bound-services.js';
import { ServiceLayer } from '../services/service-layer.js';
import type { Endpoint, EndpointInputs, InputsOf } from './endpoint.js';

const METHODS = { GET: Get, POST: Post, PUT: Put, PATCH: Patch, DELETE: Delete };

/** Nest creates providers before controllers, so this error comes before its own, which would not name the option. */
const SERVICES_CHECK: Provider = {
  provide: Symbol('the services of endpoints'),
  inject: [{ token: ServiceLayer, optional: true }],
  useFactory(layer?: ServiceLayer): void {
    if (layer === undefined) throw new ConfigurationError('endpoints need the built-in services: remove films: false');
  },
};

@Module({})
export class EndpointsModule {
  static forFeature(...endpoints: readonly Endpoint[]): DynamicModule {
    if (endpoints.length === 0) return { module: EndpointsModule };
    return { module: EndpointsModule, providers: [SERVICES_CHECK], controllers: endpoints.map(controllerOf) };
  }
}

function controllerOf(endpoint: Endpoint): Type {
  const { method, inputs, tag, summary, description, output, deadlineMs, refusals, cache } = endpoint;
  const operationId = operationIdOf(endpoint);

  @Controller(endpoint.path)
  class EndpointController {
    constructor(private readonly layer: ServiceLayer) {}

    @(METHODS[method]())
    @Operation({ operationId, tag, summary, description, output, deadlineMs, refusals, cache })
    respond(
      @Context() context: RequestContext,
      @(inputs.path ? Param({ schema: inputs.path }) : unused) path: unknown,
      @(inputs.query ? Query({ schema: inputs.query }) : unused) query: unknown,
      @(inputs.body ? Body({ schema: inputs.body }) : unused) body: unknown,
    ): Observable<unknown> {
      return defer(() => endpoint.respond(servicesFor(this.layer, context), { path, query, body } as InputsOf<EndpointInputs>));
    }
  }
  // Nest identifies a controller by its name in logs and in the metadata cache.
  return Object.defineProperty(EndpointController, 'name', { value: `${operationId}Controller` });
}

const unused: ParameterDecorator = () => {};

/** Derives a method name for generated clients, such as `getSimilarFilms` for v1/films/:filmId/similar. */
function operationIdOf({ method, path }: Endpoint): string {
  const words = path
    .split('/')
    .filter((part) => !/^(?:v1|users|:.*)$/.test(part))
    .toReversed()
    .flatMap((part) => part.split(/\W+/));
  return method.toLowerCase() + words.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('');
}
