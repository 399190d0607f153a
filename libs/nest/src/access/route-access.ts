/** Decides access to the built-in routes of a user before any interceptor of the application runs, because an interceptor can respond. */
import type { IncomingMessage } from 'node:http';
import { type CallHandler, type ExecutionContext, type NestInterceptor, SetMetadata } from '@nestjs/common';
import { catchError, concatMap, defer, type Observable, of, throwError } from 'rxjs';
import { ID_PATTERN, type RowKey } from '@app/contracts';
import { exchangeOf } from '../request/exchange.js';
import { operationOf } from '../request/operation.js';
import { contextOf } from '../request/request-contexts.js';
import type { ProtectedServices } from '../services/protected-services.js';
import type { StoreConnection } from '../store/store-connection.js';
import { explainErasedGroup } from './erased-group.js';
import { SERVES_SHARED_LIST } from './shared-lists.js';

type RowsOf = (userId: string) => readonly RowKey[];

const ROWS = Symbol.for('triptych.served-rows');
const ASKS_FOR_ERASURE = /[?&]erasure=latest(&|$)/;

/** Declares the rows that the routes of a controller read or write, given the `userId` in their path. */
export const ServesRows = (rowsOf: RowsOf): ClassDecorator => SetMetadata(ROWS, rowsOf);

export const servesRows = (controller: object): boolean => Reflect.hasMetadata(ROWS, controller);

/** Unlike a guard on each controller, it costs nothing in an application without interceptors, which does not get it. */
export class RouteAccess implements NestInterceptor {
  /** @param exceptionOf converts an error for the application's filters */
  constructor(
    private readonly services: ProtectedServices,
    private readonly connection: StoreConnection,
    private readonly exceptionOf: (error: unknown, execution: ExecutionContext) => unknown,
  ) {}

  intercept(execution: ExecutionContext, next: CallHandler): Observable<unknown> {
    if (!servesRows(execution.getClass())) return next.handle();
    return defer(() => this.#check(execution)).pipe(
      catchError((error: unknown) => throwError(() => this.exceptionOf(error, execution))),
      concatMap(() => next.handle()),
    );
  }

  #check(execution: ExecutionContext): Observable<unknown> {
    const request = execution.getArgByIndex<IncomingMessage & { readonly params: { readonly userId: string } }>(0);
    const { userId } = request.params;
    // No list has such an owner, and the route explains why.
    if (!ID_PATTERN.test(userId)) return of(null);
    const [controller, exchange] = [execution.getClass(), exchangeOf(request)];
    exchange.operation = operationOf(execution.getHandler());
    const context = contextOf(request);
    const action = exchange.isWrite ? 'write' : 'read';
    const rows = (Reflect.getMetadata(ROWS, controller) as RowsOf)(userId);
    if (Reflect.hasMetadata(SERVES_SHARED_LIST, controller)) {
      const check$ = this.services.sharedLists.check(action, rows[0]!, context);
      return ASKS_FOR_ERASURE.test(request.url!)
        ? check$.pipe(explainErasedGroup(this.connection.store, rows[0]!, context))
        : check$;
    }
    for (const row of rows) this.services.requireAccess(action, row, context);
    return of(null);
  }
}
