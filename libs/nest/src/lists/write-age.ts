/**
 * The `Write-Age` header tells for how long a change has waited on its device. It is a duration, because the device's clock may be wrong.
 * Only the routes of a list read it, so a device cannot backdate what an application writes on its own account.
 */
import type { ParameterObject } from '@nestjs/swagger';
import { TriptychError } from '@app/contracts';
import type { RequestContext } from '../request/request-context.js';

export const WRITE_AGE_HEADER: ParameterObject = {
  name: 'Write-Age',
  in: 'header',
  required: false,
  description:
    'For how many milliseconds the change has waited on the device. A list with limits dates the item back by this age, but by at most ' +
    'half its expiry. The write fails with 409 if its list was erased in that time.',
  schema: { type: 'integer', format: 'int64', minimum: 0, maximum: Number.MAX_SAFE_INTEGER },
};

/**
 * Returns the field to add to a write, if the request has an age.
 * @throws REQUEST_INVALID
 */
export function ageIn({ scope }: RequestContext): { readonly ageMs: number } | undefined {
  const header = scope.terms.sender?.headers['write-age'];
  if (!header) return undefined;
  if (/^\d{1,16}$/.test(String(header))) return { ageMs: Number(header) };
  throw new TriptychError('REQUEST_INVALID', 'Write-Age must be a whole number of milliseconds');
}
