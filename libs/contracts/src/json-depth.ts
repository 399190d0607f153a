/** Limits the nesting of input. Schemas and serializers are recursive, so a few kilobytes of brackets would overflow the stack. */
import { TriptychError } from './errors.js';

/** Enough for a batch that contains the deepest value of a list, which is 512 nested arrays. */
const MAX_DEPTH = 520;

/**
 * @param what how the error message refers to the value, such as `the body`
 * @throws TriptychError REQUEST_INVALID, also if the value is circular
 */
export function checkJsonDepth(value: unknown, what: string): void {
  if (isDeeperThan(value, MAX_DEPTH))
    throw new TriptychError('REQUEST_INVALID', `${what} is nested more than ${MAX_DEPTH} levels deep`);
}

function isDeeperThan(value: unknown, levels: number): boolean {
  // A schema may convert an instance of a class, such as an entity with a reference to its parent, without descending into it.
  if (!isContainer(value)) return false;
  return levels === 0 || Object.values(value).some((member) => isDeeperThan(member, levels - 1));
}

const isContainer = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype);
