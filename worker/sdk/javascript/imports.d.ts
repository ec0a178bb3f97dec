// The modules that componentize-js generates from function.wit.

declare module "meridian:function/context@1.0.0" {
  export function publish(output: {
    eventTime: bigint;
    deliverAt: bigint;
    topic?: string;
    key?: string;
    value?: { tag: string; val: Uint8Array };
    properties: [string, string][];
  }): void;
  export function log(level: string, text: string): void;
  export function metric(name: string, value: number): void;
  export function info(): string;
  export function secret(name: string): string | undefined;
  export function schemaOf(index: number): { kind: string; definition: string } | undefined;
  export function ack(topic: string, id: import("./types.js").MessageId): void;
}

declare module "meridian:function/state@1.0.0" {
  export function get(key: string): Uint8Array | undefined;
  export function put(key: string, value: { tag: string; val: Uint8Array }): void;
  export function remove(key: string): void;
  export function increment(key: string, amount: bigint): bigint;
  export function decrement(key: string, amount: bigint): bigint;
  export function counter(key: string): bigint;
}
