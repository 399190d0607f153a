import { FavoritesService, FilmsService, RatingsService } from '@triptych-queue/triptych/nest';
import { marbles } from '@triptych-queue/triptych/nest/testing';
import { notInterested, NotInterestedService } from '../similar/not-interested.js';
import { recommendations, RecommendationsService } from '../similar/recommendations.js';
import { SimilarService } from '../similar/similar.service.js';
import { BecauseYouLikedService } from './because-you-liked.service.js';

it('responds on time if the ratings and the catalog hang', () =>
  marbles(({ fakes, expectObservable }) => {
    fakes.host(recommendations, { similar: () => ({ films: ['alien-1979'] }) }).list(notInterested);
    fakes.favorite('ann', 'heat-1995').hanging('ratings').hanging('films');
    const service = new BecauseYouLikedService(
      fakes.client(FavoritesService),
      fakes.client(RatingsService),
      fakes.client(FilmsService),
      new SimilarService(fakes.client(RecommendationsService), fakes.client(NotInterestedService)),
    );

    const row = { because: 'heat-1995', films: [{ id: 'alien-1979', title: null }], degraded: true };
    expectObservable(service.rows('ann', fakes.context(500))).toBe('450ms (r|)', { r: { rows: [row], degraded: true } });
  }));
