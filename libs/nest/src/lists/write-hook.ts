/** The hook that sees each write of a list's generated routes, and the rules for its result. hooked-list.ts calls it. */
import type { Observable } from 'rxjs';
import { type Placement, TriptychError } from '@app/contracts';
import { encodeFields, encodeValue, type ListDeclaration } from '@app/services';
import { positionOf } from '../http/schemas.js';
import type { RequestContext } from '../request/request-context.js';

/** A write that a device has sent to a list's routes, with the fields of the service's method `kind`. A batch is one write for each item. */
export type RouteWrite<Value = unknown> = {
  /** The list's owner, which is a group if the list is shared. */
  readonly user: string;
} & (
  | { readonly kind: 'add' | 'set'; readonly item: string; readonly value: Value; readonly position?: Placement | undefined }
  | {
      readonly kind: 'update';
      readonly item: string;
      readonly fields: { readonly [Name in keyof Value]?: Value[Name] | null };
      readonly upsert?: boolean | undefined;
      /** Only a hook can set this, to leave the item's `writtenAt` alone. An upsert then fails with REQUEST_INVALID. */
      readonly date?: 'keep' | undefined;
    }
  | { readonly kind: 'move'; readonly item: string; readonly position: Placement }
  | { readonly kind: 'remove'; readonly item: string }
  | { readonly kind: 'clear' }
);

/** Checks, changes or rejects each write that comes through a list's generated routes. */
export interface WriteHook<Value = unknown> {
  /**
   * Called once the caller is authorized and the body is valid. Return the write, or a copy with another `value`, `fields` or
   * `position`. Throw a 4xx `HttpException` to reject it. If the method fails or misses the request's deadline, nothing is written.
   */
  beforeWrite(
    write: RouteWrite<Value>,
    context: RequestContext,
  ): RouteWrite<Value> | Promise<RouteWrite<Value>> | Observable<RouteWrite<Value>>;
}

/** The fields of every kind of write. */
export type AnyWrite = Pick<RouteWrite, 'kind' | 'user'> &
  Partial<Record<'item' | 'value' | 'fields' | 'upsert' | 'position' | 'date', unknown>>;

const Position = positionOf('item');

/**
 * Returns the fields to replace in the request. An invalid result is the application's fault, so a device keeps its change.
 * @throws TriptychError INTERNAL, STORE_VALUE_TOO_LARGE
 */
export function changesIn(declaration: ListDeclaration, asked: AnyWrite, result: unknown): object {
  const { name } = declaration;
  const invalid = (problem: string): TriptychError => new TriptychError('INTERNAL', `the hook of the list ${name} ${problem}`);
  const { kind, user, item, upsert, value, fields, position, date } = Object(result) as Partial<AnyWrite>;
  if (kind !== asked.kind || user !== asked.user || item !== asked.item || upsert !== asked.upsert)
    throw invalid('must return its write, with the same kind, user, item and upsert');
  // Devices combine the writes without a position into batches, which cannot place their items.
  if (asked.position === undefined && position !== undefined) throw invalid('cannot give a position to a write that has none');
  if ((kind === 'move' || position !== undefined) && !Position.safeParse(position).success)
    throw invalid('returned an invalid position');
  if (date !== undefined && (kind !== 'update' || date !== 'keep')) throw invalid("can only set an update's date, to 'keep'");
  try {
    if (kind === 'add' || kind === 'set') encodeValue(declaration, value);
    if (kind === 'update') encodeFields(declaration, fields);
  } catch (error) {
    throw (error as TriptychError).code === 'REQUEST_INVALID'
      ? invalid(`returned an invalid write: ${(error as Error).message}`)
      : error;
  }
  return kind === 'update' ? { fields, date } : { value, position };
}
