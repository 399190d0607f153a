import type { IncomingMessage } from 'node:http';
import { createParamDecorator, type ExecutionContext, type Type } from '@nestjs/common';
import { exchangeOf } from './exchange.js';
import type { RequestContext } from './request-context.js';
import { contextIn } from './request-contexts.js';

/** The metadata of a controller class: the names of its methods that have a `@Context()` parameter. */
const METHODS = Symbol.for('triptych.context-methods');

export const methodsWithContext = (controller: object): readonly (string | symbol)[] =>
  Reflect.getMetadata(METHODS, controller) ?? [];

export const usesContext = (controller: Type, handler: object): boolean =>
  methodsWithContext(controller).some((name) => controller.prototype[name] === handler);

const recordMethod: ParameterDecorator = ({ constructor }, method) =>
  Reflect.defineMetadata(METHODS, [...methodsWithContext(constructor), method], constructor);

/**
 * Injects the `RequestContext` into a method of a controller or resolver. The response then carries the session token and any retry
 * tokens of the calls made with that context. Errors: LEVEL_UNKNOWN, SESSION_TOKEN_INVALID, and
 * REQUEST_INVALID for a malformed `Deadline-Ms`.
 */
export const Context: () => ParameterDecorator = createParamDecorator(
  (_: unknown, execution: ExecutionContext): RequestContext | Promise<RequestContext> => {
    const context = contextIn(execution);
    if (execution.getType() !== 'http') return context;
    // Parameters are resolved after all interceptors, one of which may have read the body.
    const exchange = exchangeOf(execution.getArgByIndex<IncomingMessage>(0));
    return (exchange.isWrite && (exchange.admitted ??= exchange.host.admitWrite?.(exchange, context))) || context;
  },
  [recordMethod],
);
