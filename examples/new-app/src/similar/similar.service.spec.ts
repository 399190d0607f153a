import { marbles } from '@triptych-queue/triptych/nest/testing';
import { notInterested, NotInterestedService } from './not-interested.js';
import { recommendations, RecommendationsService } from './recommendations.js';
import { SimilarService } from './similar.service.js';

// These tests run in virtual time, with the real circuit breakers. The lookup in the list waits 2 ms for its batch.
describe('SimilarService', () => {
  it('omits hidden films', () =>
    marbles(({ fakes, expectObservable }) => {
      fakes.host(recommendations, { similar: () => ({ films: ['alien-1979', 'memento-2001'] }) }).slow('recommendations', 20);
      fakes.list(notInterested, { user: 'ann', item: 'alien-1979' });
      const similar = new SimilarService(fakes.client(RecommendationsService), fakes.client(NotInterestedService));

      expectObservable(similar.to('heat-1995', 'ann', fakes.context())).toBe('22ms (s|)', {
        s: { films: ['memento-2001'], degraded: false },
      });
    }));

  it('uses the fallback after 150 ms if the recommendations hang', () =>
    marbles(({ fakes, expectObservable }) => {
      fakes.host(recommendations, {}).hanging('recommendations').list(notInterested);
      const similar = new SimilarService(fakes.client(RecommendationsService), fakes.client(NotInterestedService));

      expectObservable(similar.to('heat-1995', 'ann', fakes.context())).toBe('152ms (s|)', {
        s: { films: ['the-godfather-1972', 'toy-story-1995'], degraded: true },
      });
    }));
});
