/** The built-in endpoints. Add new ones here. */
import type { Endpoint } from '../endpoint-api/endpoint.js';
import { continueWatching } from './continue-watching.js';
import { similarFilms } from './similar-films.js';

export const ENDPOINTS: readonly Endpoint[] = [continueWatching, similarFilms];
