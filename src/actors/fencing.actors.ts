/** The effects of a storage keeper. */
import type { PromiseActorLogic } from 'xstate';
import type { Fence, Round, StorageHost } from '../ports/storage-host.ts';
import { effect } from './effect.ts';

interface FencingActors {
  readonly surveyHosts: PromiseActorLogic<Round, undefined>;
  readonly findServingHost: PromiseActorLogic<string | null, undefined>;
  readonly fenceHosts: PromiseActorLogic<Fence, Fence>;
}

export const defineFencingActors = (host: StorageHost): FencingActors => ({
  surveyHosts: effect((_: undefined, signal) => host.survey(signal)),
  findServingHost: effect<string | null, undefined>(() => host.findServingHost()),
  fenceHosts: effect((fence: Fence) => host.fence(fence).then(() => fence)),
});
