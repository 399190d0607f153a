/** The rules for playback positions, which are in seconds. */
import type { TvFilm } from './tv-film.js';

export interface Playing {
  readonly film: string;
  /** Null until the stored position has been read. */
  readonly seconds: number | null;
  /** The position that this playback last read or saved. */
  readonly saved: number;
  readonly isPaused: boolean;
}

/** After this fraction of a film only the credits remain, and the API no longer lists it as started. */
const FINISHED_SHARE = 0.95;
/** The simulated length of a film whose running time is unknown. */
const ASSUMED_SECONDS = 6_600;

/** An assumed length never cuts off a position that is already stored. */
export const endOf = ({ runtimeMinutes }: TvFilm, saved = 0): number =>
  runtimeMinutes ? runtimeMinutes * 60 : ASSUMED_SECONDS * (1 + Math.floor(saved / ASSUMED_SECONDS));

export const isFinished = ({ runtimeMinutes }: TvFilm, seconds = 0): boolean =>
  !!runtimeMinutes && seconds >= FINISHED_SHARE * runtimeMinutes * 60;

/** Returns where playback starts, given the stored position. */
export const resumeAt = (film: TvFilm, stored = 0): number => (isFinished(film, stored) ? 0 : stored);

/**
 * Returns the stored position if it is ahead of this playback and was not saved by it, and otherwise null. It comes from another
 * device, or could not be read at the start. The player must not overwrite it until the viewer has reached it.
 */
export function positionAhead({ seconds, saved }: Playing, film: TvFilm, stored?: number): number | null {
  return seconds !== null && stored !== saved && resumeAt(film, stored) > seconds ? stored! : null;
}
