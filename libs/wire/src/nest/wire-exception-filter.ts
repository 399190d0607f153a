/**
 * Passes handler errors unchanged to the wire layer, which decides what callers may see and reports the rest. Nest's default
 * filter would replace everything except RpcException with "Internal server error". Install this filter with `useGlobalFilters`.
 */
import { Catch, type RpcExceptionFilter } from '@nestjs/common';
import { throwError, type Observable } from 'rxjs';

@Catch()
export class WireExceptionFilter implements RpcExceptionFilter {
  catch(error: unknown): Observable<never> {
    return throwError(() => error);
  }
}
