import type { RingMaintenance } from "../node-interface.ts";
import { range, readAll } from "./batch-model.ts";
import type { NodeModel } from "./node-model.ts";

/** Calls models of nodes. `call` can lose, delay or duplicate messages. */
export function modelPort(
  call: <Reply>(node: string, happen: (model: NodeModel) => Reply) => Promise<Reply>,
): RingMaintenance {
  return {
    write: (node, ask) => call(node, (model) => model.write(ask)),
    accept: (node, ask) => call(node, (model) => model.accept(ask)),
    settle: (node, ask) => call(node, (model) => model.settle(ask)),
    read: (node, ask) => call(node, (model) => model.read(ask)),
    readAll: (node, asks, bytesMax) => call(node, (model) => readAll(model, asks, bytesMax)),
    range: (node, ask) => call(node, (model) => range(model, ask)),
    promise: (node, ask) => call(node, (model) => model.promise(node, ask)),
    told: (node, partitions) => call(node, (model) => model.told(partitions)),
    identity: (node) => call(node, (model) => model.identity()),
    identify: (node, nonce) => call(node, (model) => model.identify(nonce)),
    admit: (node, ask) => call(node, (model) => model.admit(ask)),
    list: (node, ask) => call(node, (model) => model.list(ask)),
    marks: (node, partition) => call(node, (model) => model.marks(partition)),
    refresh: (node, ask) => call(node, (model) => model.refresh(ask)),
    complete: (node, ask) => call(node, (model) => model.complete(ask)),
    collect: (node, ask) => call(node, (model) => model.collect(ask)),
    forget: (node, ask) => call(node, (model) => model.forget(ask)),
  };
}
