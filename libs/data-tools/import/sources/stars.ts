/** Converts a rating to the whole stars that are stored. A rating is rounded only if the user specifies a direction. */
import { RATINGS } from '@app/films/services';
import { quoted, SourceError } from './source-error.js';

export const ROUNDINGS = ['up', 'down', 'nearest'] as const;

export interface StarOptions {
  /** The highest rating of the source. Default: 5. */
  readonly scale?: number | undefined;
  /** `nearest` rounds a half up. The result is never below one star. */
  readonly round?: (typeof ROUNDINGS)[number] | undefined;
}

const ROUND = { up: Math.ceil, down: Math.floor, nearest: Math.round };

/**
 * @param text the rating as written, for messages
 * @throws SourceError that names the option to give
 */
export function starsOf(rating: number, text: string, { scale, round }: StarOptions): number {
  const { min, max } = RATINGS;
  const stars = (rating * max) / (scale ?? max);
  const rejected = (help: string): SourceError =>
    new SourceError(
      `stars: ${quoted(text)}${scale === undefined ? '' : ` out of ${scale}`} is not a whole number ${scale === undefined ? '' : 'of stars '}from ${min} to ${max}${help}`,
    );
  if (stars <= 0 || stars > max) {
    const usual = scale === undefined && rating > max && rating <= 100;
    const hint = rating <= 10 ? ': for ratings out of ten, add --scale 10' : ': for ratings out of 100, add --scale 100';
    throw rejected(usual ? hint : '');
  }
  if (Number.isInteger(stars)) return stars;
  if (round === undefined) throw rejected(`: add --round up or --round down to round ${stars} stars`);
  return Math.max(ROUND[round](stars), min);
}
