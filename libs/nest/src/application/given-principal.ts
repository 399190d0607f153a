/** Checks what an application's `principalOf` returns. Its request has the type `any`, so the compiler checks little of it. */
import type { Principal } from '@app/contracts';
import { NOBODY } from '../access/caller.js';

const KINDS: readonly unknown[] = ['device', 'service', 'admin'] satisfies Principal['kind'][];

/**
 * Returns the principal with its ids as strings, as they appear in a path. Any falsy value means an anonymous caller.
 * @throws TypeError if the value is not a principal
 */
export function givenPrincipal(given: unknown): Principal {
  if (!given) return NOBODY;
  if (given instanceof Promise) {
    given.catch(() => {});
    throw new TypeError('principalOf must not return a promise: look up the caller in a guard or a middleware');
  }
  const principal = given as Principal;
  const { kind, name, profiles } = principal;
  if (!KINDS.includes(kind))
    throw new TypeError("principalOf must return an object whose kind is 'device', 'service' or 'admin'");
  if (typeof name === 'string' && profiles === undefined) return principal;
  if (!Array.isArray(profiles ?? [])) throw new TypeError('principalOf must return profiles as an array');
  return { ...principal, kind, name: idOf(name, 'name'), profiles: profiles?.map((id) => idOf(id, 'profiles')) };
}

/** `String` alone would give many users one id, such as `[object Object]` or a rounded number. */
function idOf(id: unknown, field: string): string {
  if (typeof id === 'string') return id;
  if (typeof id === 'bigint' || Number.isSafeInteger(id)) return `${id as bigint | number}`;
  const objectId = Object(id) as { toHexString?(): string };
  if (typeof objectId.toHexString === 'function') return objectId.toHexString();
  throw new TypeError(
    `principalOf must give a string, a safe integer or an ObjectId in ${field}, but gave a value of the type ${typeof id}`,
  );
}
