/** The built-in endpoints. Add new ones here. */
import type { Endpoint } from '@app/film-platform/endpoints/endpoint';
import { continueWatching } from './continue-watching.js';
import { similarFilms } from './similar-films.js';

export const ENDPOINTS: readonly Endpoint[] = [continueWatching, similarFilms];
