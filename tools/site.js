// SPDX-License-Identifier: Apache-2.0
// The search takes a leading hyphen for "without this word", and finds nothing for an option such as --undo. The theme has no setting
// for that, so this removes the hyphens from each query on its way to the search worker.
const postToWorker = Worker.prototype.postMessage;
Worker.prototype.postMessage = function (message, ...rest) {
    const isQuery = typeof message?.data === "string";
    postToWorker.call(this, isQuery ? { ...message, data: message.data.replaceAll("-", " ") } : message, ...rest);
};
