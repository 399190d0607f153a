import { ID_PATTERN, TriptychError } from '@app/contracts';

/** @throws TriptychError REQUEST_INVALID */
export function checkId(field: string, id: string): string {
  if (typeof id === 'string' && ID_PATTERN.test(id)) return id;
  throw new TriptychError('REQUEST_INVALID', `${field}: must be 1 to 128 characters of A-Z a-z 0-9 . _ ~ -, and not "." or ".."`);
}
