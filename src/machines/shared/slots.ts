import {
  fromCallback,
  fromPromise,
  type AnyEventObject,
  type CallbackActorLogic,
  type NonReducibleUnknown,
  type PromiseActorLogic,
} from 'xstate';
import { errorMessageOf } from '../../domain/errors.ts';

/** A placeholder for a promise actor. It rejects with its own name, so that a forgotten `provide()` fails the first test. */
export function promiseSlot<Output, Input extends NonReducibleUnknown>(name: string): PromiseActorLogic<Output, Input> {
  return fromPromise<Output, Input>(() => Promise.reject(new Error(`the actor slot ${name} was not provided`)));
}

/** A placeholder for a callback actor, which exchanges events until it is stopped. It throws unless `provide()` replaces it. */
export function callbackSlot<Input extends NonReducibleUnknown>(name: string): CallbackActorLogic<AnyEventObject, Input, AnyEventObject> {
  return fromCallback<AnyEventObject, Input, AnyEventObject>(() => {
    throw new Error(`the actor slot ${name} was not provided`);
  });
}

/** A placeholder for an action with a synchronous effect. It throws unless `provide()` replaces it. */
export function actionSlot<Params>(name: string): (args: unknown, params: Params) => void {
  return () => {
    throw new Error(`the action slot ${name} was not provided`);
  };
}

/** The first line of an error, for the `reason` of an event. */
export function reasonOf(error: unknown): string {
  const text = errorMessageOf(error);
  return text.split('\n', 1)[0] ?? text;
}
