"""Trains a classifier for the handwritten digits that scikit-learn ships. The data is cached, and a killed training resumes.

The data is from Alpaydin and Kaynak, "Optical Recognition of Handwritten Digits" (1998). Needs NumPy and scikit-learn.

    tutti run examples/python/training.py --watch
    tutti run examples/python/training.py --watch -p kill_at_epoch=13
"""

import os
import signal
from dataclasses import dataclass

import numpy as np
from sklearn.datasets import load_digits
from sklearn.neural_network import MLPClassifier

import tutti

TEST_IMAGES = 300
EPOCHS_PER_CHECKPOINT = 5


@dataclass
class Digits:
    images: np.ndarray
    labels: np.ndarray


# This example has no lock, so it uses the node's libraries. Change the version when you upgrade them.
@tutti.step(cache="7d", cache_version="1")
def load() -> Digits:
    images, labels = load_digits(return_X_y=True)
    order = np.random.default_rng(0).permutation(len(labels))
    return Digits(images[order] / 16, labels[order])


@tutti.step(retries=2, backoff="1s")
def train(digits: Digits, epochs: int, kill_at_epoch: int) -> MLPClassifier:
    context = tutti.current()
    untrained = MLPClassifier([32], learning_rate_init=0.01, random_state=np.random.RandomState(0))
    # The model contains its optimizer and its random generator, so the result does not depend on interruptions.
    finished, model = context.load_checkpoint(default=(0, untrained))
    for epoch in range(finished + 1, epochs + 1):
        if epoch == kill_at_epoch and context.attempt == 1:
            os.kill(os.getpid(), signal.SIGKILL)
        model.partial_fit(
            digits.images[TEST_IMAGES:], digits.labels[TEST_IMAGES:], classes=range(10)
        )
        print(f"epoch {epoch}: loss {model.loss_:.4f}")
        if epoch % EPOCHS_PER_CHECKPOINT == 0:
            context.save_checkpoint((epoch, model))
    return model


@tutti.step
def evaluate(model: MLPClassifier, digits: Digits) -> float:
    return float(model.score(digits.images[:TEST_IMAGES], digits.labels[:TEST_IMAGES]))


@tutti.workflow
def training(epochs: int = 20, kill_at_epoch: int = 0) -> float:
    digits = load()
    return evaluate(train(digits, epochs, kill_at_epoch), digits)
