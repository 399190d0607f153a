/**
 * Carries the retry token of a batch or a clear in the bodies of requests and errors, because the token is too large for a
 * header. The signature binds it to the caller and the device name, and its contents bind it to the row and the films.
 */
import { Inject, Injectable } from '@nestjs/common';
import { catchError, defer, type Observable } from 'rxjs';
import { TriptychError } from '@app/contracts';
import { isUncertainBatch, openBatchToken, type PendingBatch, sealBatchToken, type SealSecret } from '@app/list-store';
import { openFor } from '../access/owners.js';
import { SECRETS } from '../configuration/gateway-options.js';
import type { RequestContext } from '../request/request-context.js';
import type { BatchBody } from './batch-view.js';

@Injectable()
export class BatchRetries {
  constructor(@Inject(SECRETS) private readonly secrets: readonly SealSecret[]) {}

  /**
   * Calls `write` with the batch that the body's token resumes, if any. If the outcome is still unknown afterwards, the error has
   * a `retryToken` detail. Errors: RETRY_TOKEN_INVALID, and those of `write`.
   */
  resume<T>(
    { retryToken, device }: BatchBody,
    { scope, principal }: RequestContext,
    write: (pending: PendingBatch | undefined) => Observable<T>,
  ): Observable<T> {
    const holder = (owner: string): string => JSON.stringify([owner, device ?? null]);
    return defer(() =>
      write(retryToken ? openFor(scope.owners(), (owner) => openBatchToken(retryToken, holder(owner), this.secrets)) : undefined),
    ).pipe(
      catchError((cause: unknown) => {
        if (!(cause instanceof TriptychError) || cause.about === 'request') throw cause;
        const newer = isUncertainBatch(cause) ? sealBatchToken(cause.pending, holder(principal.name), this.secrets) : null;
        const token = newer ?? retryToken;
        throw token ? new TriptychError(cause.code, cause.message, { ...cause.details, retryToken: token }, { cause }) : cause;
      }),
    );
  }
}
